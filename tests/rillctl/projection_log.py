"""A log with the events that KurrentDB writes for its projections."""

from recorded import Log


class ProjectionLog(Log):
    def __init__(self):
        super().__init__()
        self.add("$projections-$all", "$ProjectionsInitialized")

    def write(self, stream, n):
        """An event and its link in the category.  Returns its tags, by what is read."""
        record = self.add(stream, data={"n": n})
        category = "$ce-" + stream.partition("-")[0]
        link = self.link(category, record)
        position = {"$c": record["commit"], "$p": record["prepare"]}
        tags = {"stream": {"$s": {stream: record["revision"]}},
                "category": {"$s": {category: link["revision"]}},
                "all": position, "type": {**position, "$s": {"Noted": -1}}}
        return {kind: {**tag, "$causedBy": record["id"]} for kind, tag in tags.items()}

    def scavenge(self, stream, below):
        self[:] = [r for r in self if r["stream"] != stream or r["revision"] >= below]


class Projection:
    def __init__(self, log, name, query, **members):
        self.log, self.name = log, name
        self.id = log.add("$projections-$all", "$ProjectionCreated", name.encode())["revision"]
        self.definition = {
            "handlerType": "JS", "query": query, "mode": "Continuous", "enabled": True,
            "emitEnabled": "emit(" in query, "epoch": -1, "version": -1,
            "runAs": {"name": "$system"}, "projectionSubsystemVersion": 4,
            "sourceDefinition": {"options": {"producesResults": "outputState" in query}}}
        self.update(**members)

    def update(self, **members):
        self.definition.update(members, version=self.definition["version"] + 1)
        self.log.add(f"$projections-{self.name}", "$ProjectionUpdated",
                     {key: value for key, value in self.definition.items() if value is not None})

    def reset(self):
        self.update(epoch=self.definition["version"] + 1)

    def delete(self):
        self.update(deleted=True, enabled=None)
        self.log.add("$projections-$all", "$ProjectionDeleted", self.name.encode())

    def stream(self, kind, partition=""):
        return "-".join(filter(None, ("$projections", self.name, partition, kind)))

    def emit(self, stream, data, tag, kind="Made"):
        version = "{}:{epoch}:{version}:4".format(self.id, **self.definition)
        return self.log.add(stream, kind, data, {"$v": version, **tag})

    def checkpoint(self, state, tag, partition=""):
        self.emit(self.stream("checkpoint", partition), [] if state is None else [state, state],
                  {key: value for key, value in tag.items() if key != "$causedBy"},
                  "$Checkpoint" if partition else "$ProjectionCheckpoint")

    def result(self, state, tag, partition="", is_linked=True):
        record = self.emit(self.stream("result", partition), state, tag, "Result")
        if partition and is_linked:
            link = f"{record['revision']}@{record['stream']}"
            self.emit(self.stream("result"), link.encode(), tag, "$>")
