# back.py: RILL_URL OLD_URL [POSITION], with LOGIN=admin:password in the environment, on Rill's master.
# It calls `rillctl switch back`, which finds the position by itself, and speaks gRPC to the old server.
import json, os, subprocess, sys, urllib.parse

rill, old = sys.argv[1], urllib.parse.urlsplit(sys.argv[2])
login, _, os.environ["RILL_PASSWORD"] = os.environ["LOGIN"].partition(":")
target = f"esdb://{old.netloc}?tls={str(old.scheme == 'https').lower()}"
switch = ["rillctl", "--data", rill, "switch"]

def has_turned():
    said = subprocess.run([*switch, "status", "--json"], stdout=subprocess.PIPE, check=False)
    return json.loads(said.stdout or sys.exit(said.returncode))["phase"].startswith("turn")

was_open = not has_turned()
status = subprocess.call([*switch, "back", target, "--user", login])
if was_open and has_turned():  # Rill takes writes again, so that this can be repeated
    status = subprocess.call([*switch, "mirror"] + (["--force"] if status == 0 else [])) or status
sys.exit(status)
