-- wrk: append to several streams with one request, an event to each.
-- arguments: streams there are, streams a request, bytes
local bench = dofile(debug.getinfo(1, "S").source:match("^@(.*)streams.lua$") ..
    "bench.lua")
local headers = {["Content-Type"] = "application/json"}
local streams, several, bytes

function init(args)
  bench.seed()
  streams, several, bytes = tonumber(args[1]), tonumber(args[2]), tonumber(args[3])
end

-- They stand side by side, so none is named twice.
function request()
  local first, items = math.random(0, streams - 1), {}
  for i = 1, several do
    items[i] = '{"stream":"load-' .. (first + i) % streams + 1 ..
        '","events":[' .. bench.event(bytes) .. "]}"
  end
  return wrk.format("POST", "/streams", headers,
      '{"append":[' .. table.concat(items, ",") .. "]}")
end
