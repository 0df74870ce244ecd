#include "node/sites/writes/write_rules.h"

#include <ranges>

namespace holdfast::node {

namespace {

constexpr WriteRule kWriteRules[] = {
    {WriteRule::Kind::merged,
     "append bitfield bitop decr decrby getdel getex getset incr incrby incrbyfloat increx mset msetex msetnx psetex set "
     "setex setnx setrange"},
    {WriteRule::Kind::merged,
     "copy del delex delifeq expire expireat migrate move persist pexpire pexpireat rename renamenx restore "
     "restore-asking sort unlink"},
    {WriteRule::Kind::merged, "hdel hgetdel hgetex hincrby hincrbyfloat hmset hpersist hset hsetex hsetnx"},
    {WriteRule::Kind::merged, "sadd sdiffstore sinterstore smove spop srem sunionstore"},
    {WriteRule::Kind::merged,
     "bzmpop bzpopmax bzpopmin geoadd georadius georadiusbymember geosearchstore zadd zdiffstore zincrby zinterstore "
     "zmpop zpopmax zpopmin zrangestore zrem zremrangebylex zremrangebyrank zremrangebyscore zunionstore"},
    {WriteRule::Kind::merged,
     "blmove blmpop blpop brpop brpoplpush lmove lmpop lpop lpush lpushx lrem lset ltrim rpop rpoplpush rpush rpushx"},
    {WriteRule::Kind::merged,
     "json.arrappend json.arrinsert json.arrpop json.arrtrim json.clear json.del json.forget json.merge json.mset "
     "json.set json.strappend json.toggle"},
    {WriteRule::Kind::flush, "flushall flushdb"},
    {WriteRule::Kind::local, "function|delete function|flush function|load function|restore"},
    {WriteRule::Kind::refused, "bf.add bf.insert bf.loadchunk bf.madd bf.reserve",
     "keeping only one site's Bloom filter would cause false negatives"},
    {WriteRule::Kind::refused, "json.numincrby json.nummultby json.numpowby",
     "keeping only one site's document would lose the other sites' arithmetic. Keep counters in a hash, with HINCRBY"},
    {WriteRule::Kind::refused, "setbit",
     "keeping only one site's bitmap would lose bits. Use a set instead, with SADD and SCARD"},
    {WriteRule::Kind::refused, "pfadd pfdebug pfmerge",
     "keeping only one site's HyperLogLog would cause undercounts. Use a set instead, with SADD and SCARD"},
    {WriteRule::Kind::refused,
     "xack xackdel xadd xautoclaim xcfgset xclaim xdel xdelex xgroup|create xgroup|createconsumer xgroup|delconsumer "
     "xgroup|destroy xgroup|setid xidmprecord xnack xreadgroup xsetid xtrim",
     "sites cannot merge streams"},
    {WriteRule::Kind::refused, "hexpire hexpireat hpexpire hpexpireat",
     "sites cannot merge the expiries of hash fields"},
    {WriteRule::Kind::refused, "linsert", "sites can only merge elements that are added at the ends of a list"},
    {WriteRule::Kind::refused, "swapdb", "concurrent writes at other sites would reach the wrong database"},
    {WriteRule::Kind::refused, "cluster|flushslot trimslots", "a site cannot run in cluster mode"},
};

}  // namespace

const WriteRule* find_write_rule(std::string_view command) {
  for (const WriteRule& rule : kWriteRules) {
    for (const auto name : std::views::split(rule.commands, ' ')) {
      if (std::string_view(name.begin(), name.end()) == command) return &rule;
    }
  }
  return nullptr;
}

}  // namespace holdfast::node
