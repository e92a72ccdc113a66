"""The single requests of each protocol, as tables: (weight, topic, function of a step)."""

import functools
import json
import struct

import projection_calls
import record_calls
import tcp
import user_calls
from calls import FEATURES, GOSSIP, STREAMS, pb
from events import JSON
from exchanges import Grpc, Http, Tcp, framed
from group_calls import GROUPS
from values import CLOUD_BATCH, DESCRIPTION, HUGE, SSE

OPERATIONS = "/event_store.client.operations.Operations/"

# Behind a path: ?parameter=value and Header:value, each sent at times, with a ! nearly
# always; <value is a body of that name.
LEADER = "ES-RequireMaster:{bool} "
WRITE = LEADER + "ES-ExpectedVersion:{expected} If-Match:{etag} If-None-Match:{etag} "
ONE = WRITE + "!ES-EventId:{id} !ES-EventType:{type} !Content-Type:{content} <data"
READ = LEADER + "ES-ResolveLinkTos:{bool} ?embed={embed} If-None-Match:{etag} "
FILTER = "?type={names} ?stream={names} ?since={since} "
PAGE = READ + FILTER + "!Accept:{feed-type} "
GROUP, FORM = "/subscriptions/{stream}/{group}", " Accept:{form} "
SOURCE = " ?emit={yes} !Content-Type:application/javascript <source"
HTTP = {
    "streams": [
        (8, "POST /streams/{stream} <batch " + WRITE),
        (5, "POST /streams/{stream} " + ONE),
        (1, "POST /streams/{stream}/incoming/{id} " + ONE),
        (1, "POST /streams/{stream} !ce-specversion:1.0 !ce-id:{id} "
            "!ce-source:/a !ce-type:t <json"),
        (2, "POST /streams/{stream}/metadata !ES-EventId:{id} ES-EventType:{type} <json " + WRITE),
        (6, "POST /streams <appends ES-ExpectedVersion:{expected} " + LEADER),
        (2, "DELETE /streams/{stream} ES-HardDelete:{bool} " + WRITE),
        (0.5, f"GET /streams/{{stream}} !Accept:{DESCRIPTION}"),
        (3, "GET /streams/{stream} ?format={format} " + PAGE),
        (4, "GET /streams/{stream}/{place}/{direction}/{count} " + PAGE),
        (1, "GET /streams/{stream}/{place}/{count} " + PAGE),
        (3, "GET /streams/$all/{all-place}/{direction}/{count} " + PAGE),
        (4, "GET /streams/{stream}/{place} !Accept:{event-type} " + READ),
        (1, "GET /streams/{stream}/metadata !Accept:{event-type} " + READ),
        (1, "GET /streams/{stream}/metadata/{place}/{direction}/{count} " + PAGE),
        (1, "GET /streams/{stream}/access"),
        (5, f"GET /streams/{{stream}} !Accept:{SSE} ?after={{after}} ?last={{count}} "
            "Last-Event-ID:{after} " + READ + FILTER),
        (3, f"GET /streams/{{stream}} !Accept:{CLOUD_BATCH} ?after={{after}} "
            "?lastEventId={after} ?timeout={at-once} " + READ + FILTER),
        (2, "GET /streams ?prefix={prefix} ?after={stream} ?count={count} ?order={order} "
            "?system={yes} ?type={type} ?before={position} ?place={place} " + LEADER),
        (1, "GET /indexes/categories ?prefix={prefix} ?after={after} ?count={count} " + LEADER),
        (1, "GET /indexes/types ?prefix={prefix} ?count={count}"),
        (1, "GET /admin/export/{all-place} ?links=marked " + LEADER),
        (0.5, "GET /admin/export/streams ?after={stream} " + LEADER),
        (0.5, "GET /admin/export/groups " + LEADER),
        (0.5, "POST /streams/{stream}/ <batch ?embed={embed}")],
    "groups": [
        (2, f"PUT {GROUP} <settings" + FORM), (2, f"POST {GROUP} <settings" + FORM),
        (1, f"DELETE {GROUP}" + FORM), (1, f"GET {GROUP}/info" + FORM),
        (0.5, "GET /subscriptions" + FORM), (1, "GET /subscriptions/{stream}" + FORM),
        (1, f"GET {GROUP} !Accept:{{messages-type}} " + READ),
        (3, f"GET {GROUP}/{{count}} !Accept:{{messages-type}} " + READ),
        (0.5, f"PUT {GROUP} !Content-Type:text/xml <data"),
        (1, f"POST {GROUP}/ack/{{ids}}"), (0.3, f"GET {GROUP}/ack"),
        (2, f"POST {GROUP}/nack !?ids={{ids}} !?action={{action}} ?after={{place}}"),
        (1, f"GET {GROUP}/parked ?from={{place}} ?count={{count}} " + LEADER),
        (1, f"POST {GROUP}/replayParked ?stopAt={{place}}"), (0.2, f"GET {GROUP}/replayParked"),
        (0.5, f"DELETE {GROUP}/parked ?stopAt={{place}}"),
        (0.5, f"DELETE {GROUP}/parked/{{place}}"), (1, f"POST {GROUP}/parked/{{place}}/replay")],
    "accounts": [
        (2, "POST /users/ <account" + FORM), (1, "PUT /users/{login} <account" + FORM),
        (0.5, "GET /users" + FORM), (1, "GET /users/{login}" + FORM),
        (0.5, "GET /users/$current" + FORM), (0.5, "DELETE /users/{login}" + FORM),
        (0.5, "POST /users/{login}/command/enable"), (0.5, "POST /users/{login}/command/disable"),
        (1, "POST /users/{login}/command/reset-password <passwords"),
        (1, "POST /users/{login}/command/change-password <passwords"),
        (0.3, "GET /admin/default-password")],
    "node": [(0.3, line) for line in [
        "GET /ping" + FORM, "GET /info" + FORM, "GET /info/options", "GET /sys/subsystems", "GET /",
        "GET /openapi.json", "GET /gossip !?format={format}", "GET /stats", "GET /metrics",
        "GET /stats/tcp", "GET /stats/{order}", "GET /clients", "GET /admin/scavenge",
        "POST /admin/scavenge", "GET /admin/backup", "POST /admin/backup", "GET /{stream}",
        "POST /admin/node/resign", "POST /admin/node/priority/{priority}", "GET /streams/a/b/c/d",
        "OPTIONS /streams/{stream} !Access-Control-Request-Headers:ce-id,other",
        "GET /streams/%zz", "GET /ping !?" + "q" * 17_000]],
    "projections": [
        (5, "POST /projections/{kind} !?name={projection} ?enabled={yes} ?type={script}" + SOURCE),
        (1, "POST /projections/dry-run" + SOURCE),
        (2, "PUT /projection/{projection}/query" + SOURCE),
        (1, "GET /projections/{kind}"), (1, "GET /projection/{projection}"),
        (4, "GET /projection/{projection}/{part} ?partition={partition} ?config={yes}"),
        (2, "PUT /projection/{projection}/config <config"),
        (4, "POST /projection/{projection}/command/{command}"),
        (2, "DELETE /projection/{projection} ?deleteEmittedStreams={yes}")],
    "timeouts": [
        (8, "GET /streams/{stream}/{place}/forward/{count} !ES-LongPoll:1 " + PAGE),
        (2, "GET /streams/$all/{position}/forward/{count} !ES-LongPoll:1 " + PAGE),
        (2, "GET /streams/{stream} !ES-MinimumPosition:{position} " + PAGE),
        (4, f"GET /streams/{{stream}} !Accept:{CLOUD_BATCH} !?timeout={{place}} !?after={{after}}"),
        (2, "GET /subscriptions/{stream}/other/1 !ES-LongPoll:1 !Accept:{messages-type}"),
        (1, "GET /admin/export/{position} !ES-LongPoll:1")],
}

# A method, its request, and its response if the outcome or the end depends on that.
GRPC = {
    "two-way": [(6, STREAMS + "BatchAppend", pb.BatchRequest, pb.BatchResponse)],
    "streams": [
        (12, STREAMS + "Read", pb.ReadRequest, pb.ReadResponse),
        (8, STREAMS + "Append", pb.AppendRequest, pb.AppendResponse),
        (2, STREAMS + "Delete", pb.DeleteRequest), (1, STREAMS + "Tombstone", pb.DeleteRequest),
        (6, record_calls.SERVICE + "AppendRecords", pb.RecordsRequest),
        (5, record_calls.SERVICE + "AppendSession", pb.SessionRequest),
        (0.5, "/rill.Export/EmptyStreams", pb.ExportRequest),
        (0.5, "/rill.Export/Groups", pb.ExportRequest)],
    "groups": [
        (3, GROUPS + "Create", pb.GroupRequest), (2, GROUPS + "Update", pb.GroupRequest),
        (1, GROUPS + "Delete", pb.GroupDeletion), (1, GROUPS + "GetInfo", pb.GroupQuery),
        (1, GROUPS + "List", pb.GroupList), (1, GROUPS + "ReplayParked", pb.ParkedRequest),
        (1, GROUPS + "TruncateParked", pb.ParkedRequest),
        (0.3, GROUPS + "RestartSubsystem", pb.Nothing)],
    "accounts": [
        *((0.8, user_calls.SERVICE + method, pb.AccountRequest) for method in [
            "Create", "Update", "Delete", "Enable", "Disable", "Details", "ResetPassword"]),
        (1, user_calls.SERVICE + "ChangePassword", pb.PasswordRequest)],
    "node": [
        *((0.3, path, pb.Nothing) for path in [FEATURES, GOSSIP, STREAMS + "Other", "/streams"]),
        *((0.3, OPERATIONS + method, pb.Nothing) for method in [
            "StartScavenge", "RestartPersistentSubscriptions", "ResignNode", "MergeIndexes", "Other"]),
        (0.3, OPERATIONS + "SetNodePriority", pb.PriorityRequest),
        (0.3, "/event_store.client.monitoring.Monitoring/Stats", pb.StatsRequest,
         pb.StatsResponse)],
    "projections": [(weight, projection_calls.SERVICE + method, kind) for weight, method, kind in [
        (5, "Create", pb.NewProjectionRequest), (2, "Update", pb.ProjectionSourceRequest),
        *((1.5, each, pb.ProjectionRequest) for each in ["Delete", "Disable", "Enable", "Reset"]),
        (2, "State", pb.ComputedRequest), (1, "Result", pb.ComputedRequest),
        (2, "Statistics", pb.StandingRequest), (0.5, "RestartSubsystem", pb.Nothing)]],
}

# The name of a command in tcp.py, and its message.
TCP = {
    "streams": [
        (8, "APPEND", pb.TcpAppend), (2, "DELETE", pb.TcpStreamChange),
        (4, "START", pb.TcpStreamChange), (3, "READ_EVENT", pb.TcpReadEvent),
        (3, "READ", pb.TcpReadStream), (2, "READ_BACK", pb.TcpReadStream),
        (2, "READ_ALL", pb.TcpReadAll), (1, "READ_ALL_BACK", pb.TcpReadAll),
        (2, "READ_FILTERED", pb.TcpReadFiltered), (1, "READ_FILTERED_BACK", pb.TcpReadFiltered),
        (2, "SUBSCRIBE", pb.TcpSubscribe), (2, "SUBSCRIBE_FILTERED", pb.TcpSubscribe)],
    "groups": [(2, "CREATE_GROUP", pb.TcpGroup), (2, "UPDATE_GROUP", pb.TcpGroup),
               (1, "DELETE_GROUP", pb.TcpGroup)],
    "node": [*((0.3, name, pb.Nothing) for name in [
        "AUTHENTICATE", "PING", "SCAVENGE", "UNSUBSCRIBE", "PONG"]), (0.3, "COMMIT", pb.TcpCommit)],
}


def send_http(line, s):
    method, path, *words = line.split()
    headers, query, body = {}, [], ""
    for word in words:
        name, _, text = word.lstrip("!").partition(":")
        if word[0] == "<":
            body = s.draw(word[1:])
            if not isinstance(body, tuple):
                body = (JSON, body if word in ("<data", "<source") else json.dumps(body))
            headers.setdefault("Content-Type", body[0])
            body = body[1]
        elif not s.chance(0.97 if word[0] == "!" else s.optional):
            continue
        elif name[0] == "?":
            query.append(s.fill(name[1:], s.quote))
        else:
            headers[name] = s.fill(text, lambda text: ascii(text)[1:-1])
    if s.chance(0.06):
        headers.update(s.draw("odd-header"))
    accepts = [kind for kind in (SSE, CLOUD_BATCH, DESCRIPTION) if kind in line]
    exchange = Http(s, " ".join([method, path, *accepts]),
                    s.random.choice(["HEAD", "OPTIONS", "PATCH"]) if s.chance(0.03) else method,
                    s.fill(path, s.quote) + "?" * bool(query) + "&".join(query), headers,
                    s.encode(body), s.draw("who"))
    exchange.until(lambda part: part == b"event: caught-up\n")


def damage(s, data):
    """The bytes of a call, at times malformed."""
    return data if s.chance(0.95) else s.random.choice([
        b"", data[:-1], data[:3], data * 2, b"\1" + data[1:], framed(b"\xff"),
        struct.pack(">BI", 0, 2**30)])


def begin_call(s, path, response, who, operation=None):
    headers = {"requires-leader": s.draw("bool")} if s.chance(0.3) else {}
    if s.chance(0.01):
        headers["content-type"] = "application/grpc+json"
    return Grpc(s, path, headers, who, response, operation)


def is_late(options: pb.WriteOptions) -> bool:
    """Whether the deadline has passed on arrival."""
    if options.HasField("until"):
        return options.until.seconds < HUGE
    return options.HasField("within") and (options.within.seconds, options.within.nanos) <= (0, 0)


def send_batch_in_turn(call: Grpc, parts: list[pb.BatchRequest]) -> list[pb.BatchRequest]:
    """Send one append at a time, since how many share a commit is a matter of timing.
    Returns what is left to send with the end of the call."""
    is_open = False
    while parts:
        part, *parts = parts
        # If the open append has been refused, these options begin another, whose answer
        # could not be awaited: the number of answers is not known here.
        if is_open and (parts or is_late(part.options)):
            part.ClearField("options")
        # A late append is answered before it is complete, in a race with whatever follows.
        ends_early = is_late(part.options) and not part.is_last
        if not parts and not ends_early:
            return [part]
        call.send(framed(part))
        is_open = is_open or part.HasField("options")
        if is_open and (part.is_last or ends_early):
            call.until(call.decode)
            is_open = False
        if parts and not part.is_last:
            parts[0].correlation.CopyFrom(part.correlation)
    return []


def send_grpc(path, kind, response, s):
    call = begin_call(s, path, response, s.draw("who"))
    messages = [s.message(kind)]
    if kind is pb.AppendRequest and s.chance(0.97):
        messages = [kind(options=s.message(pb.WriteOptions)), *(
            kind(event=s.message(pb.ProposedEvent)) for _ in range(s.random.randrange(4)))]
    elif kind in (pb.SessionRequest, pb.BatchRequest):
        messages += [s.message(kind) for _ in range(s.random.randrange(3))]
    if kind is pb.BatchRequest:
        messages = send_batch_in_turn(call, messages)
    call.send(damage(s, b"".join(map(framed, messages))), end=True)
    call.until(lambda part: call.case(part) == "caught_up" or (
        response is pb.StatsResponse and part[0] == 0))


def send_tcp(name, kind, s):
    def drawn(kind):
        return s.message(kind).SerializeToString() if s.chance(0.97) else b"\xff"

    who = s.draw("tcp-writer" if name in ("APPEND", "DELETE") else "who")
    connection = Tcp(s, "transaction" if name == "START" else name, who)
    answer = connection.ask(getattr(tcp, name), drawn(kind))
    if answer and answer[0] == tcp.START + 1:
        commit = pb.TcpCommit(transaction=connection.decode(answer).transaction)
        for _ in range(s.random.randrange(3)):
            connection.ask(tcp.WRITE, commit.SerializeToString() + drawn(pb.TcpTransactionWrite))
        commit.needs_master = s.draw("flag")
        connection.ask(tcp.COMMIT, commit)


SINGLE = [
    *((weight, topic, functools.partial(send_http, line))
      for topic, rows in HTTP.items() for weight, line in rows),
    *((weight, topic, functools.partial(send_grpc, path, kind, next(iter(response), None)))
      for topic, rows in GRPC.items() for weight, path, kind, *response in rows),
    *((weight, topic, functools.partial(send_tcp, name, kind))
      for topic, rows in TCP.items() for weight, name, kind in rows)]
