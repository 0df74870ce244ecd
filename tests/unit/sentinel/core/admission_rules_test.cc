#include "sentinel/core/rules/admission_rules.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>

namespace holdfast::sentinel {
namespace {

// A digit stands for a host, and also for its process and its sentinel ID. This sentinel is 1, and lists 1, 2 and 3.
class AdmissionRules : public ::testing::Test {
 protected:
  static RunId id_of(char digit) { return *RunId::parse(std::string(RunId::kLength, digit)); }
  static Endpoint host(char digit) { return {std::string("10.0.0.") + digit, 26379}; }
  static Listing listing(char digit, std::string_view listed) {
    Listing result{.process = id_of(digit), .names = {"members:6379"}, .seeks_vacancy = true, .admitted = {id_of('1')}};
    for (const char each : listed) result.sentinels.push_back(host(each));
    return result;
  }

  MemberReport& add(char digit, std::string_view listed = "123") {
    reports.push_back({.sentinel = id_of(digit), .group_size = 3, .listing = listing(digit, listed)});
    applicants.push_back({.address = host(digit), .report = &reports.back(), .our_address = host('1')});
    return reports.back();
  }
  std::string admitted() const {
    std::string digits;
    for (const Applicant& applicant : admit_sentinels(terms, applicants)) digits += applicant.address.host.back();
    return digits;
  }

  Listing own = listing('1', "123");
  AdmissionTerms terms{.own = own, .sentinel = id_of('1'), .size = 3, .offers_vacancies = true};
  std::deque<MemberReport> reports;
  std::vector<Applicant> applicants;
};

TEST_F(AdmissionRules, AnUnlistedSentinelFillsAVacancyUntilTheListedOneIsBack) {
  add('2');
  add('7', "127");
  applicants.back().is_peer = true;
  EXPECT_EQ(admitted(), "27");
  add('3');
  EXPECT_EQ(admitted(), "23");
}

TEST_F(AdmissionRules, AVacancyMustBeOfferedAndSought) {
  MemberReport& moved = add('7');
  terms.offers_vacancies = false;
  EXPECT_EQ(admitted(), "");
  terms.offers_vacancies = true;
  moved.listing->seeks_vacancy = false;
  EXPECT_EQ(admitted(), "");
}

TEST_F(AdmissionRules, ACopyWithOtherNamesOrOtherAnswersGetsNoVacancy) {
  add('6', "").listing->names = {"staging:6379"};
  add('7', "789");
  EXPECT_EQ(admitted(), "");
  add('4', "");
  EXPECT_EQ(admitted(), "4") << "its DNS is down";
}

TEST_F(AdmissionRules, TheBalancerIdentifiesTheGroupWhileDnsIsStale) {
  own.balancers = add('7', "456").listing->balancers = {host('0')};
  add('8', "").listing->balancers = {host('9')};
  EXPECT_EQ(admitted(), "7");
}

TEST_F(AdmissionRules, OnlyAListedPeerVouchesForOthers) {
  terms.offers_vacancies = false;
  add('4', "12345");
  add('5', "12345");
  EXPECT_EQ(admitted(), "");
  MemberReport& updated = add('2', "12345");
  EXPECT_EQ(admitted(), "245");
  updated.listing->admitted.clear();
  EXPECT_EQ(admitted(), "2");
}

TEST_F(AdmissionRules, ANewMemberMayEnlargeTheGroupButAFormerOneMayNot) {
  terms.offers_vacancies = false;
  MemberReport& peer = add('2');
  applicants.back().is_peer = true;
  MemberReport& fourth = add('4', "1234");
  EXPECT_EQ(admitted(), "2");
  fourth.group_size = 4;
  EXPECT_EQ(admitted(), "24");
  fourth.config_epoch = Epoch{2};
  EXPECT_EQ(admitted(), "2");
  peer.listing->admitted.push_back(id_of('4'));
  EXPECT_EQ(admitted(), "24") << "it has the epoch from that peer";
}

TEST_F(AdmissionRules, AnUnlistedPeerKeepsItsPlaceWhileItListsUsAndTheListedOneIsAbsent) {
  terms.offers_vacancies = false;
  add('2');
  add('6', "456");
  add('7', "127");
  applicants[1].was_peer = applicants[2].was_peer = true;
  EXPECT_EQ(admitted(), "27");
  add('3');
  EXPECT_EQ(admitted(), "23");
}

TEST_F(AdmissionRules, ACopyAtADeadMembersAddressDoesNotAdmitTheOriginalsThatItRemembers) {
  MemberReport& original = add('7', "178");
  original.listing->names = {"production:6379"};
  applicants.back().was_peer = true;
  EXPECT_EQ(admitted(), "");
  original.listing.reset();
  own.nodes = {host('1'), host('2'), host('3')};
  original.nodes = {host('1'), host('7'), host('8')};
  EXPECT_EQ(admitted(), "") << "the original has no group-name yet";
}

TEST_F(AdmissionRules, EachIdHasOneProcess) {
  add('2').sentinel = id_of('3');
  add('3');
  applicants.back().is_peer = true;
  add('4').sentinel = id_of('1');
  EXPECT_EQ(admitted(), "3");
}

TEST_F(AdmissionRules, ACopyAtAStaleAddressDoesNotDisplaceTheMemberThatMoved) {
  add('2', "289").listing->admitted.clear();
  add('7').sentinel = id_of('2');
  EXPECT_EQ(admitted(), "7");
}

TEST_F(AdmissionRules, AnOlderVersionMustBeListedOrHaveOurPrimary) {
  add('2').listing.reset();
  MemberReport& unlisted = add('7');
  unlisted.listing.reset();
  EXPECT_EQ(admitted(), "2");
  terms.primary = unlisted.primary = Endpoint{"10.0.0.1", 6379};
  EXPECT_EQ(admitted(), "27");
}

TEST_F(AdmissionRules, TheListingIsAppendedToTheReport) {
  MemberReport& report = add('2');
  report.listing->nodes = {{"::1", 6379}};
  const std::string text = format_member_report(report);
  EXPECT_EQ(parse_member_report(text + " later"), report);
  EXPECT_FALSE(parse_member_report(text + ",x"));
  report.listing.reset();
  EXPECT_TRUE(text.starts_with(format_member_report(report) + ' '));
}

}  // namespace
}  // namespace holdfast::sentinel
