-- wrk ... -s load.lua URL -- LOAD PREFIX KEYS TAG RETENTION
-- Prints a line of JSON. The loads in `visits` ask each key once, and then end the process.
local load, prefix, keys, tag, retention
local sent, answered, sums = -1, 0, { 0, 0 }
local additions = {} -- made beforehand, so that wrk takes little from the servers

local function post(path, body, header)
  return "POST " .. path .. " HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
    .. (header or "") .. "Content-Length: " .. #body .. "\r\n\r\n" .. body
end
local function any_key() return math.random(keys) - 1 end
local function new_id() return tag .. "-" .. sent end
local function new_id_header() return "Idempotency-Key: " .. new_id() .. "\r\n" end

local loads = {
  add = function() return additions[math.random(keys)] end,
  transfer = function()
    local body = '{"to":"' .. any_key() .. '"}'
    return post(prefix .. "/account/" .. any_key() .. "/Transfer", body, new_id_header())
  end,
  job = function() return post(prefix .. "/job/" .. new_id() .. "/Submit", '{"n":7}') end,
  ["restate-job"] = function() return post("/jobs/Square/send", '{"n":7}', new_id_header()) end,
  ["batch-job"] = function()
    return post("/v1/batches", '{"id":"' .. new_id() .. '","pool":"workers","message":"Square",'
      .. '"attempts":3,"retention":"' .. retention .. 's","messages":[{"n":7}]}')
  end,
}
local visits = {
  fill = function(key) return post(prefix .. "/counter/" .. key .. "/Add", '{"by":1}') end,
  ["fill-account"] = function(key)
    return post(prefix .. "/account/" .. key .. "/Deposit", '{"cents":1}')
  end,
  ["sum-counter"] = function(key) return post(prefix .. "/counter/" .. key .. "/Get", "{}") end,
  ["sum-account"] = function(key) return post(prefix .. "/account/" .. key .. "/Get", "{}") end,
}

local function require_success(status, body)
  if status >= 300 then
    io.stderr:write("wrk: " .. status .. " " .. body .. "\n")
    os.exit(1)
  end
end

local function note_visit(status, _, body)
  require_success(status, body)
  local a, b = (body or ""):match("%[(%d+),%s*(%d+)%]")
  answered, sums = answered + 1, { sums[1] + (a or 0), sums[2] + (b or 0) }
  if answered == keys then
    print(('{"count":%d,"errors":0,"sums":[%d,%d]}'):format(answered, sums[1], sums[2]))
    os.exit(0)
  end
end

function init(args)
  load, prefix, tag = args[1], args[2]:gsub("^/$", ""), args[4]
  keys, retention = tonumber(args[3]), args[5]
  math.randomseed(tonumber(tag))
  if load == "add" then
    for i = 1, keys do additions[i] = visits.fill(i - 1) end
  elseif visits[load] then
    local allowed = 0
    response = note_visit
    delay = function()
      allowed = allowed + 1
      return allowed > keys and 3600000 or 0
    end
  end
end

function request()
  sent = sent + 1 -- wrk makes request 0 only to look at it
  return visits[load] and visits[load](sent - 1) or loads[load]()
end

function done(summary)
  local e = summary.errors
  print(('{"count":%d,"errors":%d,"seconds":%f}'):format(summary.requests,
    e.connect + e.read + e.write + e.status + e.timeout, summary.duration / 1e6))
end
