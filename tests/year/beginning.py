"""How each run begins: a shop is set up on the earlier release, and upgraded node by node."""

import json

from run import Run
from routines import MODEL, REMOVALS, create_read_model
from workload import SIZES

PROJECTION = """fromCategory('order').when({
  $init: () => ({count: 0, total: 0}),
  paid: (state, event) => {
    state.count++;
    state.total += event.data.amount;
    emit(event.streamId.replace('order', 'receipt'), 'receipted', {of: event.eventId, mail: event.data.mail});
  }
})"""
INDEX = {"filter": 'rec => rec.schema.name == "paid"',
         "fields": [{"name": "customer", "selector": "rec => rec.value.customer", "type": "INDEX_FIELD_TYPE_INT_32"}]}
ROLES = {"order-": "sales", "receipt-": "sales", "payroll-": "hr", "$ce-": "$all", "$et-": "$all", "$tag-": "$all"}
POLICY = {
    "streamPolicies": {name: {"$r": roles, "$w": roles * (name != "$all"), "$d": [], "$mr": [], "$mw": []}
                       for name, roles in {"sales": ["sales"], "hr": ["hr"], "$all": ["$all"], "closed": []}.items()},
    "streamRules": [{"startsWith": prefix, "policy": role} for prefix, role in ROLES.items()],
    "defaultStreamRules": {"userStreams": "closed", "systemStreams": "closed"}}


def set_up(run: Run) -> None:
    for member in run.members:
        member.start()
    master = run.master
    files = {"policy.json": json.dumps(POLICY), "on.json": '{"streamAccessPolicyType": "streampolicy"}', "p.js": PROJECTION}
    for name, text in files.items():
        (master.folder / name).write_text(text)
    master.rillctl("append", "$policies", "policy.json", "--type", "$policy-updated")
    master.rillctl("append", "$authorization-policy-settings", "on.json", "--type", "$authorization-policy-changed")
    reply = run.admin.ask(master, "POST", "/v2/indexes/customers", INDEX)  # 0.5 has no command for it
    assert reply.status == 200, reply.text
    master.rillctl("projections", "create", "receipts", "p.js", "--emit")
    master.rillctl("groups", "create", "$ce-order", "billing")
    master.rillctl("connectors", "create", "hook", "http-sink", f"url={run.workload.receiver.url}", "subscription:filter:expression=^order-",
                   "authentication:method=Bearer", "authentication:bearer:token=the receiver's")
    create_read_model(run, MODEL)
    for connector in "hook", "payments":
        master.rillctl("connectors", "start", connector, 0)
    run.workload.turn_on()
    run.workload.sizes = [20000]  # so that the earlier release has something to offload
    run.keep_writing(20)
    run.workload.sizes = SIZES


def upgrade(run: Run) -> None:
    """As docs/upgrading.md says, with the master last."""
    master, replicas = run.await_cluster()
    for member in [*replicas, master, run.deployment.spare]:
        member.programs = run.programs
        if member.process:
            run.restart(member)
            run.keep_writing()
    run.workload.shares_ids = True
    run.master.rillctl("connectors", "rebuild", "payments", f"sql={MODEL}{REMOVALS}")
