# back.py: RILL_URL OLD_URL [POSITION], with LOGIN=admin:password in the environment, on Rill's master.
# It calls `rillctl switch back`, which finds the position by itself: by gRPC if the old server has that, else by HTTP.
import json, os, subprocess, sys, urllib.parse

rill, old = sys.argv[1], urllib.parse.urlsplit(sys.argv[2])
login, _, os.environ["RILL_PASSWORD"] = os.environ["LOGIN"].partition(":")
by_grpc = f"esdb://{old.netloc}?tls={str(old.scheme == 'https').lower()}"
switch = ["rillctl", "--data", rill, "switch"]

def ask(member):
    said = subprocess.run([*switch, "status", "--json"], stdout=subprocess.PIPE, check=False)
    return json.loads(said.stdout or sys.exit(said.returncode))[member] or ""

def has_grpc():
    if ask("peer"):
        return ask("peer").startswith("esdb")
    trial = [*switch, "back", by_grpc, "--user", login, "--dry-run"]
    return subprocess.run(trial, capture_output=True, check=False).returncode != os.EX_UNAVAILABLE

was_open = not ask("phase").startswith("turn")
target = by_grpc if has_grpc() else sys.argv[2]
status = subprocess.call([*switch, "back", target, "--user", login])
if was_open and ask("phase").startswith("turn"):  # Rill takes writes again, so that this can be repeated
    reopen = ["mirror"] + ["--force"] * (status == 0) if target == by_grpc else ["finish", "--force"]
    status = subprocess.call([*switch, *reopen]) or status
sys.exit(status)
