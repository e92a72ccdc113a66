-- wrk: queries and conditions on the enrolments of schools.py, and appends.
-- arguments: case, schools, the newest position, a name for this run, bytes
local bench = dofile(debug.getinfo(1, "S").source:match("^@(.*)tags.lua$") ..
    "bench.lua")
local headers = {["Content-Type"] = "application/json"}
local STUDENTS, COURSES, TERMS, STEP = 1000, 500, 10, 37
local OWN_COURSES, OWN_STUDENTS = 500, 4999 -- that each thread appends to, in turn
local EVENTS = {both = 1, either = 29}
local case, schools, after, name, bytes, sent, has_complained
local requests = {}

function init(args)
  bench.seed()
  case, schools, after = args[1], tonumber(args[2]), tonumber(args[3])
  name, bytes = args[4], tonumber(args[5])
  -- wrk takes one request from its first thread that it does not send.
  sent = number == 1 and -2 or -1
end

local function tags(course, student)
  return '"course:' .. course .. '"', '"student:' .. student .. '"'
end

-- No student has the course that would follow the last term.
local function enrolment(term)
  local school, student = math.random(0, schools - 1), math.random(0, STUDENTS - 1)
  term = term or math.random(0, TERMS - 1)
  return tags(school * COURSES + (student + STEP * term) % COURSES,
      school * STUDENTS + student)
end

local function both(course, student)
  return '{"items":[{"tags":[' .. course .. "," .. student .. "]}]}"
end

local function either(course, student)
  return '{"items":[{"tags":[' .. course .. ']},{"tags":[' .. student .. "]}]}"
end

local function append(event, version, condition)
  return "/streams", '{"append":[{"stream":"course-' .. name .. "." .. number .. "." ..
      sent % OWN_COURSES .. '",' .. (version or "") .. '"events":[' .. event .. "]}]" ..
      (condition and ',"failIfEventsMatch":' .. condition or "") .. "}"
end

function requests.both() return "/query", '{"query":' .. both(enrolment()) .. "}" end

function requests.either() return "/query", '{"query":' .. either(enrolment()) .. "}" end

-- Their events have no tags, so the answers to queries stay as they are.
function requests.holds() return append(bench.event(bytes), nil, both(enrolment(TERMS))) end

function requests.fails() return append(bench.event(bytes), nil, both(enrolment())) end

function requests.version()
  return append(bench.event(bytes),
      '"expectedVersion":' .. math.floor(sent / OWN_COURSES) - 1 .. ",")
end

function requests.condition()
  local course, student = tags(number .. "." .. sent % OWN_COURSES,
      number .. "." .. sent % OWN_STUDENTS)
  local event = bench.event(bytes):sub(1, -2) .. ',"metadata":{"$tags":[' .. course ..
      "," .. student .. "]}}"
  return append(event, nil, either(course, student) .. ',"after":' .. after)
end

function request()
  sent = sent + 1
  local path, body = requests[case]()
  return wrk.format("POST", path, headers, body)
end

local function is_expected(status, body)
  if EVENTS[case] then
    return status == 200 and select(2, body:gsub('"eventId"', "")) == EVENTS[case]
  end
  return status == 201 or status == 409 -- wrk counts the refusals
end

function response(status, _, body)
  if status == 201 then
    after = math.max(after, tonumber(body:match('"position": *(%d+)')))
  end
  if not has_complained and not is_expected(status, body) then
    has_complained = true
    print("unexpected: " .. status .. " " .. body)
  end
end
