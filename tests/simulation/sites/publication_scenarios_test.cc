// Pub/Sub messages between sites.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/simulation/sites/scenario.h"

namespace holdfast::simulation::sites {
namespace {

// Site a writes a key and then publishes its name. The subscribers at the other sites read that key.
class Announcements {
 public:
  explicit Announcements(Scenario& s) : s_(s) {
    for (const int site : {a, b, c}) {
      s.at(site).subscriber = [&s, site, last = -1](const Publication& publication) mutable {
        const int number = std::stoi(std::string(publication.text));
        s.expect(site != a && number > last && s.get(site, {0, publication.text}) == "written");
        last = number;
      };
    }
  }

  void announce(const std::string& channel = "news") {
    const std::string name = std::to_string(count_++);
    s_.set(a, "written", {0, name});
    s_.machine(a).forward({channel, name});
  }
  const PublicationCounts& at(int site) const { return s_.machine(site).publication_counts(); }

 private:
  Scenario& s_;
  int count_ = 0;
};

TEST(SitesScenario, APublicationArrivesOnceAndAfterTheWritesBeforeIt) {
  for (const size_t window : {1, 16}) {
    play_linked({.sites = 3, .faults = Faults::network, .whole_batches = false, .window = window}, [](Scenario& s) {
      s.configure([](SiteOptions& options) { options.packet_bytes = 1; });
      Announcements news(s);
      for (int i = 0; i < 60; ++i) {
        news.announce();
        if (s.chance(0.3)) s.turn();
      }
      s.run_until([&] { return news.at(b).received == 60 && news.at(c).received == 60; });
      s.expect(news.at(a).sent == 120 && news.at(a).dropped == 0 && news.at(b).sent == 0);
    });
  }
}

TEST(SitesScenario, PublicationsAreNeitherKeptNorRelayedForAPeerWithoutASiteLink) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    Announcements news(s);
    news.announce();
    s.machine(a).disconnected(s.connection_for_data(a, b).id, "the test has closed it");
    news.announce();
    s.settle();
    news.announce();
    s.settle();
    s.expect(news.at(a).dropped == 2 && news.at(b).received == 1 && news.at(c).received == 3);
  });
}

TEST(SitesScenario, AFullQueueDropsPublicationsButTakesOneOfAnySize) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.metadata_limit = 100'000; });
    Announcements news(s);
    for (int i = 0; i < 5; ++i) news.announce(std::string(60'000, 'x'));
    s.expect(news.at(a).dropped == 8 && s.machine(a).outbox_bytes() / 60'000 == 2);
    s.settle();
    news.announce();
    s.run_until([&] { return news.at(b).received == 2 && news.at(c).received == 2; });
  });
}

TEST(SitesScenario, APeersHelloIsNotDelivered) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    Announcements news(s);
    news.announce("__sentinel__:hello");
    s.settle();
    s.expect(news.at(a).sent == 2 && news.at(b).received == 0);
  });
}

}  // namespace
}  // namespace holdfast::simulation::sites
