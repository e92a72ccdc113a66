"""The calls of the service Projections."""

from calls import NOTHING, pb
from events import ADMIN

SERVICE = "/event_store.client.projections.Projections/"
SIGNED_IN = (("authorization", ADMIN["Authorization"]),)


def call(client, method, request, response=pb.Nothing, headers=SIGNED_IN):
    return client.one(SERVICE + method, request, response, headers)


def create(client, name, source, headers=SIGNED_IN, kind="continuous", **more):
    mode = NOTHING if kind == "one_time" else pb.NamedProjection(name=name.encode(), **more)
    return call(client, "Create", pb.NewProjectionRequest(options=pb.NewProjection(
        source=source.encode(), **{kind: mode})), headers=headers)


def update(client, name, source, **more):
    return call(client, "Update", pb.ProjectionSourceRequest(options=pb.ProjectionSource(
        name=name.encode(), source=source.encode(), **more or {"as_before": NOTHING})))


def command(client, method, name, flag=False, headers=SIGNED_IN):
    """Delete, Disable, Enable or Reset."""
    return call(client, method, pb.ProjectionRequest(options=pb.ProjectionOptions(
        name=name.encode(), flag=flag)), headers=headers)


def computed(client, name, method="State", partition=""):
    answer = call(client, method, pb.ComputedRequest(options=pb.ComputedOptions(
        name=name.encode(), partition=partition.encode())), pb.ComputedResponse)
    return plain(answer.value)


def plain(encoded):
    """What a value says, as json.loads() has it."""
    value = pb.Value.FromString(encoded)
    kind = value.WhichOneof("kind")
    if kind == "object":
        return {each.name.decode(): plain(each.value)
                for each in pb.ValueObject.FromString(value.object).members}
    if kind == "list":
        return [plain(each) for each in pb.ValueList.FromString(value.list).values]
    return {"null": None, "number": value.number, "text": value.text.decode(),
            "truth": value.truth}[kind]


def statistics(client, headers=SIGNED_IN, **which):
    """Of one with a name, or of all, transient, continuous or one_time ones."""
    ask = client.channel.unary_stream(
        SERVICE + "Statistics", pb.StandingRequest.SerializeToString,
        pb.StandingResponse.FromString)
    options = pb.StandingOptions(**{
        key: value.encode() if key == "name" else NOTHING for key, value in which.items()})
    return [each.standing for each in ask(
        pb.StandingRequest(options=options), timeout=client.seconds, metadata=headers)]
