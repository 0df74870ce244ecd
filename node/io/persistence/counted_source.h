// The dataset as a foreground save reads it: counts the keys for progress reports, and applies rdb-key-save-delay.
#pragma once

#include "node/io/persistence/key_delay.h"
#include "node/keyspace/data_visitor.h"

namespace holdfast::node {

inline uint64_t total_keys(const DataSource& source) {
  uint64_t keys = 0;
  for (int db = 0; db < source.database_count(); ++db) keys += source.key_count(db);
  return keys;
}

class CountedSource final : public DataSource {
 public:
  // `source` must outlive this object.
  CountedSource(const DataSource& source, Micros key_delay) : source_(source), delay_(key_delay) {}

  uint64_t seen() const { return seen_; }

  size_t key_count(int db) const override { return source_.key_count(db); }
  size_t expire_count(int db) const override { return source_.expire_count(db); }
  int database_count() const override { return source_.database_count(); }
  RequiredFeatures required_features() const override { return source_.required_features(); }
  const Keyspace* site_tables() const override { return source_.site_tables(); }
  Result<> for_each(const std::function<Result<>(const EntryView&)>& visit) const override {
    return source_.for_each([&](const EntryView& entry) {
      ++seen_;
      delay_.wait();
      return visit(entry);
    });
  }

 private:
  const DataSource& source_;
  mutable KeyDelay delay_;
  mutable uint64_t seen_ = 0;
};

}  // namespace holdfast::node
