#include "common/net/resolver.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <optional>

namespace holdfast::net {
namespace {

// A name server that does not answer for names beginning with "silent" until the test lets it.
class ResolverTest : public testing::Test {
 protected:
  Resolver::Query query() {
    return [released = released_, queries = queries_](const std::string& name) -> Resolver::Addresses {
      ++*queries;
      if (name.starts_with("silent")) released.wait();
      if (name == "unknown") return fail("no such name");
      return std::vector{boost::asio::ip::make_address("10.0.0.1")};
    };
  }
  void look_up(Resolver& resolver, const std::string& name) {
    resolver.look_up(name, [this, name](const Resolver::Addresses& found) {
      answers_.push_back(name + ": " + (found ? found->front().to_string() : found.error().text));
    });
  }

  std::promise<void> release_;  // its destruction releases the threads too
  const std::shared_future<void> released_ = release_.get_future().share();
  const std::shared_ptr<std::atomic<size_t>> queries_ = std::make_shared<std::atomic<size_t>>(0);
  std::optional<boost::asio::io_context> io_{std::in_place};
  std::vector<std::string> answers_;
};

TEST_F(ResolverTest, ASilentNameDelaysNeitherAnotherNameNorTheEndOfTheLoop) {
  Resolver resolver(*io_, query());
  look_up(resolver, "silent");
  look_up(resolver, "unknown");
  io_->run_one_for(std::chrono::seconds(20));
  EXPECT_EQ(answers_, std::vector<std::string>{"unknown: no such name"});
  io_.reset();
}

TEST_F(ResolverTest, ARetrySharesTheLookupInProgress) {
  Resolver resolver(*io_, query());
  for (int attempt = 0; attempt < 100; ++attempt) {
    resolver.cancel();
    look_up(resolver, "silent");
  }
  release_.set_value();
  io_->run();
  EXPECT_EQ(answers_, std::vector<std::string>{"silent: 10.0.0.1"});
  EXPECT_EQ(*queries_, 1u);
}

TEST_F(ResolverTest, ADestroyedResolverGetsNoAnswer) {
  {
    Resolver resolver(*io_, query());
    look_up(resolver, "db");
  }
  io_->run();
  EXPECT_TRUE(answers_.empty());
}

TEST_F(ResolverTest, NamesBeyondTheLimitWaitForTheirTurn) {
  Resolver resolver(*io_, query());
  for (size_t i = 0; i < 3 * Resolver::kMaxThreads; ++i) look_up(resolver, "silent" + std::to_string(i));
  EXPECT_LE(*queries_, Resolver::kMaxThreads);
  release_.set_value();
  io_->run();
  EXPECT_EQ(answers_.size(), 3 * Resolver::kMaxThreads);
}

TEST(Resolver, ReadsBothFamiliesFromTheSystem) {
  EXPECT_EQ(Resolver::ask_system("127.0.0.2").value().front().to_string(), "127.0.0.2");
  EXPECT_EQ(Resolver::ask_system("::1").value().front().to_string(), "::1");
}

}  // namespace
}  // namespace holdfast::net
