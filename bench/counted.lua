-- wrk: run another script, and print a NUL for every few requests that it sends.
-- A connection sends a request only when its last one has been answered.
-- arguments: requests for each NUL, the script, its arguments
dofile(debug.getinfo(1, "S").source:match("^@(.*)counted.lua$") .. "bench.lua")
local step, request_of_script
local sent = 0

local function count_request()
  sent = sent + 1
  if sent % step == 0 then
    io.write("\0")
    io.flush()
  end
  return request_of_script()
end

function init(args)
  step = tonumber(args[1])
  dofile(args[2])
  init({unpack(args, 3)})
  request_of_script, request = request, count_request
end
