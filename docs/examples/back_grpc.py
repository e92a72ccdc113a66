# back_grpc.py: RILL_ADDRESS OLD_ADDRESS [POSITION], on Rill's master.
# It calls `rillctl switch back`, which finds the position by itself.
import json, subprocess, sys

rill, old = sys.argv[1:3]
switch = ["rillctl", "--data", "http://" + rill.partition("://")[2].rpartition("@")[2], "switch"]

def has_turned():
    said = subprocess.run([*switch, "status", "--json"], stdout=subprocess.PIPE, check=False)
    return json.loads(said.stdout or sys.exit(said.returncode))["phase"].startswith("turn")

was_open = not has_turned()
status = subprocess.call([*switch, "back", old])
if was_open and has_turned():  # Rill takes writes again, so that this can be repeated
    status = subprocess.call([*switch, "mirror"] + (["--force"] if status == 0 else [])) or status
sys.exit(status)
