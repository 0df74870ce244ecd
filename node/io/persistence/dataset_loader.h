// Loads RDB files and AOFs on the executor, and answers clients meanwhile (-LOADING, INFO).
//
// Executor thread only.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <functional>
#include <optional>
#include <string>

#include "common/fs/file_system.h"
#include "common/time/clock.h"
#include "common/time/progress.h"
#include "node/engine/dataset_parts.h"
#include "node/engine/node.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/io/persistence/progress_report.h"
#include "node/options/node_options.h"
#include "node/persistence/append_only_file.h"

namespace holdfast::node {

class DatasetSize;

class DatasetLoader {
 public:
  DatasetLoader(boost::asio::io_context& io, FileSystem& fs, const Clock& clock, const NodeOptions& options)
      : io_(io), fs_(fs), clock_(clock), options_(options) {}

  void attach(Node& node) { node_ = &node; }  // call before any load

  // Returns whether a key is to be loaded. A null filter accepts all.
  using KeyFilter = std::function<bool(std::string_view key)>;
  // Returns what a load would find. Fails soon after `wanted` returns false; clients are served meanwhile.
  // The keys count toward `size`, if it is given. Large values are built whole only if the file has no checksum.
  Result<RdbLoad> check_rdb(const std::string& path, const std::function<bool()>& wanted, const KeyFilter& filter = {},
                            DatasetSize* size = nullptr);
  enum class Expired : uint8_t { keep, drop };
  // Loads the keys and the other parts of an RDB file. An existing key is an error, except with LoadKind::merge.
  // `loaded_up_to`: called during the load with the offset below which the file will not be read again.
  using LoadedUpTo = std::function<void(uint64_t bytes)>;
  Result<RdbLoad> load_rdb(const std::string& path, Expired expired, LoadKind kind = LoadKind::rdb_file,
                           const LoadedUpTo& loaded_up_to = {}, const KeyFilter& filter = {});
  // Loads an RDB file into `aside`, which must be empty, while the node keeps serving its own dataset. The caller
  // loads the other parts when it swaps the keys in.
  Result<RdbLoad> load_rdb_aside(const std::string& path, Keyspace& aside, const LoadedUpTo& loaded_up_to);
  // Executes the commands of the AOF. Returns nullopt if there is no AOF.
  Result<std::optional<AofLoad>> replay(AppendOnlyFile& aof);

  // Of the last load.
  uint64_t keys_loaded() const { return keys_loaded_; }
  uint64_t keys_expired() const { return keys_expired_; }
  uint64_t keys_foreign() const { return keys_foreign_; }  // left out
  // Returns how far a running load is, in bytes.
  static Progress progress_of(const LoadingState& loading, Nanos elapsed) {
    return {loading.loaded_bytes, loading.total_bytes, elapsed};
  }

 private:
  LoadProgress serve_while_loading(uint64_t total_bytes, bool aside = false);
  void wait_for_old_data(const LoadProgress& on_progress);
  Result<RdbLoad> load_into(Keyspace& keys, const std::string& path, Expired expired, LoadKind kind,
                            const LoadedUpTo& loaded_up_to, const KeyFilter& filter = {});
  RdbLoadOptions load_options();
  void loading_ended();
  bool leaves_out_foreign() const { return options_.load_foreign_values == ForeignValues::skip; }

  boost::asio::io_context& io_;
  FileSystem& fs_;
  const Clock& clock_;
  const NodeOptions& options_;
  Node* node_ = nullptr;
  ProgressReport report_;
  std::atomic<uint64_t> used_memory_{0};  // of the server that wrote the RDB file being loaded
  uint64_t keys_loaded_ = 0, keys_expired_ = 0, keys_foreign_ = 0;
};

}  // namespace holdfast::node
