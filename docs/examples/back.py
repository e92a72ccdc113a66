# back.py: RILL_URL OLD_URL POSITION, with LOGIN=admin:password in the environment
import base64, json, os, sys, urllib.parse, urllib.request

rill, old, position = sys.argv[1:]
login = "Basic " + base64.b64encode(os.environ["LOGIN"].encode()).decode()

def ask(url, headers, body=None):
    return urllib.request.urlopen(urllib.request.Request(
        url, body, {"Authorization": login, **headers}))

def is_emitted(metadata):  # an object, or the text of one
    try:
        return "$projection" in (json.loads(metadata) if isinstance(metadata, str) else metadata).keys()
    except (ValueError, AttributeError):
        return False

page = f"{rill}/streams/%24all/{position}/forward/500"
while page:
    with ask(page, {"Accept": "application/x-ndjson", "ES-ResolveLinkTos": "False"}) as answer:
        for line in answer:
            event = json.loads(line)
            stream = f"{old}/streams/{urllib.parse.quote(event['streamId'], safe='')}"
            if event["streamId"].startswith("$") or is_emitted(event.get("metadata")):
                continue
            if "data" not in event:  # binary data; AtomPub cannot send metadata with it
                ask(stream, {"Content-Type": "application/octet-stream",
                             "ES-EventType": event["eventType"].encode(),
                             "ES-EventId": event["eventId"]},
                    base64.b64decode(event["dataBase64"])).close()
            else:
                ask(stream, {"Content-Type": "application/vnd.eventstore.events+json"},
                    b"[" + line + b"]").close()
        page = answer.headers["Link"] and answer.headers["Link"][1:].partition(">")[0]
