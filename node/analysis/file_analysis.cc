#include "node/analysis/file_analysis.h"

#include <utility>

#include "node/formats/rdb/rdb_reader.h"
#include "node/keyspace/dict.h"

namespace holdfast::node {
namespace {

class MeasuringLoader final : public DataLoader {
 public:
  explicit MeasuringLoader(HashSeed seed) : table_(seed), analysis_(seed) {}

  Result<> insert(int db, std::string_view key, Value value, std::optional<WallTime> expires_at) override {
    const int64_t expires_ms = expires_at ? Entry::expiry_ms(*expires_at) : Entry::kNoExpiry;
    analysis_.add(db, table_.insert(table_.hash(key), key, std::move(value), expires_ms));
    table_.release(table_.locate(key));
    tidy();
    return {};
  }

  KeyReport report() {
    analysis_.prefixes().finish();
    tidy();
    return analysis_.report();
  }

 private:
  void tidy() {
    while (analysis_.prefixes().busy()) analysis_.prefixes().tidy();
  }

  Dict table_;  // Only a table makes entries, whose size is what a node would need for the key.
  KeyAnalysis analysis_;
};

}  // namespace

void FileReport::write(resp::Writer& out) const {
  keys.write(out, 1);
  out.bulk("skipped_keys");
  out.integer(static_cast<int64_t>(skipped_keys));
}

Result<FileReport> analyze_rdb(ByteSource& source, RandomSource& random) {
  const uint64_t k0 = random.next(), k1 = random.next();
  offer_collection_seed({k0, k1});
  MeasuringLoader loader({k0, k1});
  const auto loaded =
      load_rdb(source, loader, {.databases = INT32_MAX, .load_site_tables = false, .leave_out_foreign = true});
  if (!loaded) return std::unexpected(loaded.error());
  return FileReport{loader.report(), loaded->keys_foreign};
}

}  // namespace holdfast::node
