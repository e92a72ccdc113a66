-- wrk: consumers of a group, who take messages and answer for them.
-- arguments: PATH of the group, messages at a time
local headers = {
  ["Accept"] = "application/vnd.eventstore.competingatom+json"}
local take
local answers = {} -- still to be sent

function init(args) take = args[1] .. "/" .. args[2] .. "?inOrder=true" end

function request()
  local answer = table.remove(answers, 1)
  if answer then return wrk.format("POST", answer, {}, "") end
  return wrk.format("GET", take, headers)
end

function response(status, _, body)
  local answer = status == 200 and body:match('http://[^/]*([^"]*/ack%?ids=[^"]*)"')
  if answer then answers[#answers + 1] = answer end
end
