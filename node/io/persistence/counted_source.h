// A data set that counts the keys as they are read, so that a save in the foreground can tell how far it is.
#pragma once

#include "node/keyspace/data_visitor.h"

namespace holdfast::node {

class CountedSource final : public DataSource {
 public:
  explicit CountedSource(const DataSource& source) : source_(source) {}  // which must outlive this

  uint64_t seen() const { return seen_; }
  uint64_t total() const {
    uint64_t keys = 0;
    for (int db = 0; db < database_count(); ++db) keys += key_count(db);
    return keys;
  }

  size_t key_count(int db) const override { return source_.key_count(db); }
  size_t expire_count(int db) const override { return source_.expire_count(db); }
  int database_count() const override { return source_.database_count(); }
  bool has_element_expiry() const override { return source_.has_element_expiry(); }
  Result<> for_each(const std::function<Result<>(const EntryView&)>& visit) const override {
    return source_.for_each([&](const EntryView& entry) {
      ++seen_;
      return visit(entry);
    });
  }

 private:
  const DataSource& source_;
  mutable uint64_t seen_ = 0;
};

}  // namespace holdfast::node
