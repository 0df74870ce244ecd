#include "sentinel/cli/memory_plan.h"
#include "sentinel/cli/memory_text.h"

namespace holdfast::sentinel::cli {
namespace {

Json member_for_analysis(const char* name, const char* role, const char* health) {
  return {{"name", name}, {"role", role}, {"node", {{"ip", "10.0.0.1"}, {"port", 6379}, {"health", health}}}};
}

TEST(CliMemory, PrefersAHealthyReplica) {
  const Json group = {{"members",
                       {member_for_analysis("db1", "primary", "degraded"),
                        member_for_analysis("db2", "replica", "degraded"),
                        member_for_analysis("db3", "replica", "healthy"),
                        {{"name", "db4"}, {"node", nullptr}}}}};
  std::string order;
  for (const Server& node : nodes_to_analyze(group)) order += node.member + " ";
  EXPECT_EQ(order, "db3 db1 ");
}

TEST(CliMemory, AsksAgainOnlyIfThatMayHelp) {
  const auto may_pass = [](Fault fault, const char* detail, bool had_started) {
    return explain_failed_analysis({{"db1", Role::node, {"10.0.0.1", 6379}}, fault, detail, {}}, had_started, "")
        .may_pass;
  };
  EXPECT_TRUE(may_pass(Fault::rejected, "LOADING Redis is loading the dataset in memory", false));
  EXPECT_TRUE(may_pass(Fault::rejected, "TRYAGAIN No analysis has this cursor.", true));
  EXPECT_TRUE(may_pass(Fault::refused, "", true));
  EXPECT_FALSE(may_pass(Fault::refused, "", false));
  EXPECT_FALSE(may_pass(Fault::rejected, "NOPERM no", true));
  EXPECT_FALSE(may_pass(Fault::rejected, "ERR unknown subcommand 'ANALYZE'. Try MEMORY HELP.", false));
}

TEST(CliMemory, ShowsTheLargestRowsAndAddsUpTheRest) {
  const Json report = Json::parse(R"({
    "member": "db2", "role": "replica", "used_memory": 5242880, "maxmemory": 8388608, "resident_memory": 6291456,
    "disturbed": false, "keys": 3001, "bytes": 4194304, "fragmentation": 2048, "unreleased": 0,
    "types": [{"type": "hash", "keys": 3001, "bytes": 4194304, "keys_without_ttl": 1001}],
    "prefixes": [{"db": 0, "prefix": "session:*", "type": "hash", "keys": 2000, "bytes": 3145728, "keys_without_ttl": 1},
                 {"db": 0, "prefix": "user:*", "type": "hash", "keys": 1000, "bytes": 1048000, "keys_without_ttl": 1000}],
    "other_prefixes": {"keys": 1, "bytes": 576, "keys_without_ttl": 0},
    "largest_keys": [{"db": 0, "key": "user:7", "key_length": 5000, "type": "hash", "bytes": 9216, "expires_unix_ms": null}],
    "overhead": {"clients": 1048576, "aof_buffer": 0, "other": 100}})");
  EXPECT_EQ(memory_text(report, 1, {}),
            "db2 (replica) uses 5.0 MB of its maxmemory of 8.0 MB, including 4.0 MB for 3,001 keys. "
            "Its resident memory is 6.0 MB.\n"
            R"(
PREFIX            TYPE  KEYS   MEMORY  SHARE  NO TTL
session:*         hash  2,000  3.0 MB  75%    <1%
(other prefixes)        1,001  1.0 MB  25%    >99%

TYPE  KEYS   MEMORY  SHARE  NO TTL
hash  3,001  4.0 MB  100%   33%

LARGEST KEYS  TYPE  MEMORY  EXPIRES
user:7...     hash  9.0 KB  never

NOT DATA                       MEMORY
client buffers                 1.0 MB
fragmentation (only resident)  2.0 KB
other                          100 B
)");
}

}  // namespace
}  // namespace holdfast::sentinel::cli
