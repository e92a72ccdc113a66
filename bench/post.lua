-- wrk: append events to random streams.
-- arguments: PATH (N in it becomes a random number), streams, events, bytes,
-- and headers, name and value in turn
local bench = dofile(debug.getinfo(1, "S").source:match("^@(.*)post.lua$") ..
    "bench.lua")
local headers = {["Content-Type"] = "application/vnd.eventstore.events+json"}
local path, streams, events, bytes

function init(args)
  bench.seed()
  path, streams = args[1], tonumber(args[2])
  events, bytes = tonumber(args[3]), tonumber(args[4])
  for i = 5, #args, 2 do headers[args[i]] = args[i + 1] end
end

function request()
  local batch = {}
  for i = 1, events do batch[i] = bench.event(bytes) end
  return wrk.format("POST", bench.where(path, streams, 1), headers,
      "[" .. table.concat(batch, ",") .. "]")
end
