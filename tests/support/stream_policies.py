"""The events by which KurrentDB defines stream policies, as (stream, type, data)."""

Definition = tuple[str, str, dict]


def mode(name: str) -> Definition:
    return "$authorization-policy-settings", "$authorization-policy-changed", {"streamAccessPolicyType": name}


def policy(rules: dict[str, str]) -> Definition:
    """rules give a prefix the policy "open", "readable" or "hr"."""
    def rights(readers: str, writers: str) -> dict:
        return {"$r": [readers], "$mr": [readers], "$w": [writers], "$mw": [writers], "$d": [writers]}

    return "$policies", "$policy-updated", {
        "streamPolicies": {"open": rights("$all", "$all"), "readable": rights("$all", "hr"),
                           "hr": rights("hr", "hr"), "closed": rights("$admins", "$admins")},
        "streamRules": [{"startsWith": prefix, "policy": name} for prefix, name in rules.items()],
        "defaultStreamRules": {"userStreams": "open", "systemStreams": "closed"}}


ON, OFF = mode("streampolicy"), mode("acl")
PAYROLL = policy({"payroll-public": "open", "payroll": "hr", "news": "readable", "$et-": "readable"})
