// What a Request knows about its keys, and how long the keyspace sees its context.
#include "node/engine/request.h"

#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

class RequestTest : public testing::NodeTest {
 protected:
  using Args = std::vector<std::string_view>;
  Request request_for(const Args& args) { return {client, args, *node.look_up(args), Origin::client}; }
};

TEST_F(RequestTest, RecognisesRequestsWithOneKey) {
  EXPECT_TRUE(request_for({"SET", "a", "1"}).has_one_key());
  EXPECT_TRUE(request_for({"DEL", "a"}).has_one_key());
  EXPECT_FALSE(request_for({"DEL", "a", "b"}).has_one_key());
  EXPECT_FALSE(request_for({"RENAME", "a", "b"}).has_one_key());
  EXPECT_FALSE(request_for({"SORT", "a", "STORE", "b"}).has_one_key());
  EXPECT_FALSE(request_for({"PING"}).has_one_key());
}

TEST_F(RequestTest, TheFirstKeyMayFollowACount) {
  const auto position = [&](const Args& args) { return first_key_position(*node.look_up(args)->spec, args); };
  EXPECT_EQ(position({"EVAL", "return 1", "2", "a", "b"}), 3U);
  EXPECT_EQ(position({"FCALL", "name", "1", "a"}), 3U);
  EXPECT_EQ(position({"LMPOP", "1", "a", "LEFT"}), 2U);
  EXPECT_EQ(position({"EVAL", "return 1", "0", "argument"}), 0U);
  EXPECT_EQ(position({"EVAL", "return 1", "1"}), 0U);
  EXPECT_FALSE(request_for({"EVAL", "return 1", "2", "a", "b"}).has_one_key());
}

// Cluster routing and the reply gate trust has_one_key() and then ignore all other arguments.
TEST_F(RequestTest, HasOneKeyAgreesWithTheKeyPositionsOfEveryCommand) {
  size_t checked = 0;
  const auto check = [&](command::CommandInfo& info) {
    for (Args args{"1"}; args.size() < 10; args.emplace_back("1")) {
      const Request request(client, args, static_cast<CommandTable::Entry&>(info), Origin::client);
      if (!info.spec->arity_fits(args.size()) || !request.has_one_key()) continue;
      const command::KeyPositions keys = request.key_positions();
      ASSERT_EQ(keys.size(), 1U) << info.name;
      EXPECT_EQ(static_cast<size_t>(keys.front()), first_key_position(*info.spec, args)) << info.name;
      ++checked;
    }
  };
  for (command::CommandInfo* info : node.table().commands()) {
    check(*info);
    for (command::CommandInfo* child : info->subcommands) check(*child);
  }
  EXPECT_GT(checked, 100U);
}

TEST_F(RequestTest, OnlyAWriteHasAnAuthor) {
  EXPECT_EQ(request_for({"SET", "a", "1"}).context.author, client.id);
  EXPECT_EQ(request_for({"GET", "a"}).context.author, 0U);
}

TEST_F(RequestTest, ACarriedHashIsUsedOnlyForItsOwnKeySeedAndScope) {
  const Keyspace& keys = node.keys();
  const std::string key = "key", equal_key = "key";
  const Dict other(HashSeed{1, 1});
  const uint64_t in_first = keys.key_hash(0, key), in_other = other.hash(key);
  KeyContext context{.hashes = {.key = keys.hash_ahead(0, key)}};
  EXPECT_EQ(context.hashes.key.hash, in_first);
  const uint64_t marked = ++context.hashes.key.hash;  // so that its use can be seen
  {
    const KeyScope scope(context);
    EXPECT_EQ(keys.key_hash(0, equal_key), in_first);
    EXPECT_EQ(other.hash(key), in_other);
    EXPECT_EQ(keys.key_hash(1, key), marked) << "all databases have the same seed";
    EXPECT_EQ(run("PING"), "+PONG|");
    EXPECT_EQ(keys.key_hash(0, key), marked) << "a nested request restores the outer context";
  }
  EXPECT_EQ(keys.key_hash(0, key), in_first);
}

}  // namespace
}  // namespace holdfast::node
