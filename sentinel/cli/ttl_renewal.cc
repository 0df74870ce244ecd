#include "sentinel/cli/ttl_renewal.h"

#include <array>

#include "common/resp/writer.h"

namespace holdfast::sentinel::cli {

namespace {

// Expiries beyond the year 6000 stay as they are, because a sum might overflow.
constexpr std::string_view kRenewalScript = R"(
local now = redis.call('TIME')
local passed = (now[1] - ARGV[1]) * 1000 + math.floor(now[2] / 1000)
local function moves(expiry) return expiry > 0 and expiry < 2^47 end
local function renew(key)
  local expiry = redis.call('PEXPIRETIME', key)
  if moves(expiry) then redis.call('PEXPIREAT', key, expiry + passed) end
  if redis.call('TYPE', key).ok ~= 'hash' then return end
  for _, field in ipairs(redis.call('HKEYS', key)) do
    expiry = redis.call('HPEXPIRETIME', key, 'FIELDS', 1, field)[1]
    if moves(expiry) then redis.call('HPEXPIREAT', key, expiry + passed, 'FIELDS', 1, field) end
  end
end
for database in redis.call('INFO', 'keyspace'):gmatch('db(%d+):') do
  redis.call('SELECT', database)
  local cursor = '0'
  repeat
    local page = redis.call('SCAN', cursor, 'MATCH', ARGV[2], 'COUNT', 1000)
    cursor = page[1]
    for _, key in ipairs(page[2]) do renew(key) end
  until cursor == '0'
end
)";

}  // namespace

std::string ttl_renewal_command(archive::Second restored, std::string_view pattern) {
  const std::string second = std::to_string(restored);
  std::string command;
  resp::Writer(command).command(std::array<std::string_view, 5>{"EVAL", kRenewalScript, "0", second, pattern});
  return command;
}

}  // namespace holdfast::sentinel::cli
