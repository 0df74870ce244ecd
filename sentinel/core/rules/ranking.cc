#include "sentinel/core/rules/ranking.h"

namespace holdfast::sentinel {

namespace {

template <auto field>
bool lower_first(const Candidate& a, const Candidate& b) {
  return a.*field < b.*field;
}

template <auto field>
bool higher_first(const Candidate& a, const Candidate& b) {
  return b.*field < a.*field;
}

bool known_and_lower_run_id_first(const Candidate& a, const Candidate& b) {
  return a.run_id && (!b.run_id || *a.run_id < *b.run_id);
}

struct RankingKey {
  bool (*prefers)(const Candidate&, const Candidate&);
  std::string_view verdict;  // This is empty for a key that says nothing about a replica's own fitness.
};

constexpr RankingKey kRanking[] = {
    {higher_first<&Candidate::promoted_by_hand>, "promoted-by-hand"},
    {lower_first<&Candidate::data_age>, "lower-offset"},
    {higher_first<&Candidate::designated>, ""},
    {lower_first<&Candidate::refused>, "refused"},
    {lower_first<&Candidate::follower>, "follower"},
    {lower_first<&Candidate::outside_site>, "other-site-name"},
    {lower_first<&Candidate::bad_disk>, "disk-fails"},
    {lower_first<&Candidate::untested_disk>, ""},
    {lower_first<&Candidate::role>, ""},
    {lower_first<&Candidate::priority>, "lower-priority"},
    {higher_first<&Candidate::offset>, "lower-offset"},
    {known_and_lower_run_id_first, ""},
    {lower_first<&Candidate::address>, ""},
};

}  // namespace

bool outranks(const Candidate& a, const Candidate& b) {
  for (const RankingKey& key : kRanking) {
    if (key.prefers(a, b)) return true;
    if (key.prefers(b, a)) return false;
  }
  return false;
}

std::string_view why_outranked(const Candidate& candidate, const Candidate& chosen) {
  for (const RankingKey& key : kRanking) {
    if (!key.verdict.empty() && key.prefers(chosen, candidate)) return key.verdict;
  }
  return "higher-runid";
}

}  // namespace holdfast::sentinel
