#include "node/io/persistence/dataset_loader.h"

#include <sched.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <thread>

#include "common/base/text.h"
#include "common/log/log.h"
#include "common/process/process.h"
#include "common/resp/reply.h"
#include "node/engine/evictor.h"
#include "node/engine/link_control.h"
#include "node/engine/memory_guard.h"
#include "node/engine/site_replay.h"
#include "node/engine/statistics.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/io/persistence/key_delay.h"
#include "node/persistence/dataset_size.h"

namespace holdfast::node {

namespace {

constexpr uint64_t kLookBytes = 64 * 1024;  // checks the clock at least this often
constexpr Millis kPollPeriod{1}, kSmallLoad{100};

bool has_processors_to_spare() {
  cpu_set_t set;
  return ::sched_getaffinity(0, sizeof set, &set) == 0 && CPU_COUNT(&set) > 1;
}

std::string loading_text(const Progress& bytes) {
  const double megabytes = static_cast<double>(bytes.done) / 1e6;
  const double speed = megabytes / std::chrono::duration<double>(bytes.elapsed).count();
  const auto ratio = bytes.ratio();
  if (!ratio) return fmt::format("Loading: {:.0f} MB at {:.0f} MB/s", megabytes, speed);
  return fmt::format("Loading: {:.1f} % of {:.0f} MB at {:.0f} MB/s{}", 100 * *ratio,
                     static_cast<double>(bytes.total) / 1e6, speed, time_left_text(bytes));
}

}  // namespace

// Returns a callback that answers clients (-LOADING, INFO) and reports progress while a load runs on the executor.
LoadProgress DatasetLoader::serve_while_loading(uint64_t total_bytes, bool aside) {
  const Instant begun = clock_.now();
  used_memory_ = 0;
  node_->set_loading(LoadingState{.started = clock_.wall_now(), .total_bytes = total_bytes, .aside = aside});
  report_.begin(begun);
  return [this, begun, last_poll = begun](uint64_t bytes) mutable -> Result<> {
    process::ask_for_time();
    const Instant now = clock_.now();
    LoadingState loading = *node_->loading();
    loading.loaded_bytes = bytes;
    loading.rdb_used_memory = used_memory_.load(std::memory_order_relaxed);
    node_->set_loading(loading);
    if (report_.due(now)) report_.tell(now, loading_text(progress_of(loading, now - begun)));
    // A small load is over before clients see it, as with redis-server, unless something in it takes long.
    const Millis period = bytes < kLookBytes ? kSmallLoad : kPollPeriod;
    if (now - last_poll < period && options_.loading_process_events_interval_bytes >= kLookBytes) return {};
    last_poll = now;
    node_->server().serve_meanwhile();
    if (io_.stopped()) return fail("interrupted by shutdown");
    return {};
  };
}

namespace {

// The settings are applied after the last key, so a load would otherwise give the values larger encodings than they had.
// This uses options of its own, because it may run on another thread.
EncodingLimits limits_with_settings(const EncodingLimits& limits, const settings::Table& table) {
  NodeOptions options;
  config::Registry registry;
  add_node_rows(registry, options);
  options.engine.encodings = limits;
  for (const auto& [subject, entry] : table) {
    config::Option* option = subject.kind == settings::Kind::option ? registry.find(subject.name) : nullptr;
    if (option != nullptr && option->has(config::kGroupWide)) (void)option->set(entry.value->front());
  }
  return options.engine.encodings;
}

}  // namespace

RdbLoadOptions DatasetLoader::load_options() {
  return {.verify_checksum = options_.rdbchecksum,
          .databases = node_->keys().database_count(),
          .uses_until = clock_.wall_now(),
          .leave_out_foreign = leaves_out_foreign(),
          .limits = node_->config().encodings,
          .limits_with = options_.replicate_settings ? limits_with_settings : nullptr,
          .decode_aside = has_processors_to_spare(),
          .used_memory = &used_memory_,
          .progress_interval_bytes = std::min(options_.loading_process_events_interval_bytes, kLookBytes),
          .answers_as = node_->config().answers_as};
}

void DatasetLoader::loading_ended() {
  node_->set_loading(std::nullopt);
  report_.end();
  node_->server().go_on_after_hold();
}

namespace {

// Overwrites existing keys.
class MergingLoader final : public DataLoader {
 public:
  explicit MergingLoader(Keyspace& keys) : keys_(keys) {}
  Result<> insert(int db, std::string_view key, Value value, std::optional<WallTime> expires_at) override {
    if (db >= 0 && db < keys_.database_count()) keys_.erase(db, key);
    return keys_.insert(db, key, std::move(value), expires_at);
  }

 private:
  Keyspace& keys_;
};

class FilteringLoader final : public DataLoader {
 public:
  FilteringLoader(DataLoader& target, const DatasetLoader::KeyFilter& filter) : target_(target), filter_(filter) {}
  Result<> insert(int db, std::string_view key, Value value, std::optional<WallTime> expires_at) override {
    if (!filter_ || filter_(key)) return target_.insert(db, key, std::move(value), expires_at);
    ++skipped;
    return {};
  }
  void end_load() override { target_.end_load(); }

  uint64_t skipped = 0;

 private:
  DataLoader& target_;
  const DatasetLoader::KeyFilter& filter_;
};

}  // namespace

Result<RdbLoad> DatasetLoader::load_rdb(const std::string& path, Expired expired, LoadKind kind,
                                        const LoadedUpTo& loaded_up_to, const KeyFilter& filter) {
  return load_into(node_->keys(), path, expired, kind, loaded_up_to, filter);
}

Result<RdbLoad> DatasetLoader::load_rdb_aside(const std::string& path, Keyspace& aside,
                                              const LoadedUpTo& loaded_up_to) {
  aside.set_access_rules(node_->keys().access_rules());
  return load_into(aside, path, Expired::keep, LoadKind::full_sync, loaded_up_to);
}

// The old and the new dataset may not fit into the memory together. Clients get their -LOADING replies meanwhile.
void DatasetLoader::wait_for_old_data(const LoadProgress& on_progress) {
  constexpr Millis kPause{1};
  const PendingGarbage old_data(node_->keys().reclaimer());
  while (!old_data.freed()) {
    std::this_thread::sleep_for(kPause);
    node_->server().serve_meanwhile();
    if (!on_progress(0)) return;
  }
}

Result<RdbLoad> DatasetLoader::load_into(Keyspace& keys, const std::string& path, Expired expired, LoadKind kind,
                                         const LoadedUpTo& loaded_up_to, const KeyFilter& filter) {
  auto file = fs_.open(path, FileSystem::Mode::read);
  if (!file) return std::unexpected(file.error());
  const uint64_t size = (*file)->size().value_or(0);
  file->reset();
  RdbLoadOptions load = load_options();
  if (expired == Expired::drop) load.drop_expired_at = clock_.wall_now();
  if (kind == LoadKind::restore) load.limits_with = nullptr;  // The present settings stay.
  load.load_site_tables = loads_site_state(kind);
  load.is_site = load.load_site_tables && (!options_.site.name.empty() || !options_.site.leave);
  load.on_progress = [serve = serve_while_loading(size, &keys != &node_->keys()), &loaded_up_to](uint64_t bytes) {
    if (loaded_up_to) loaded_up_to(bytes);
    return serve(bytes);
  };
  keys.begin(clock_.wall_now(), ExpiryMode::ignore);
  MergingLoader merging(keys);
  DataLoader& target = kind == LoadKind::merge ? static_cast<DataLoader&>(merging) : keys;
  SlowLoader slow(target, options_.key_load_delay);
  DataLoader& loader = options_.key_load_delay.count() != 0 ? slow : target;
  FilteringLoader filtering(loader, filter);
  const bool in_place = &keys == &node_->keys();
  if (in_place) prepare_parts(*node_, kind);
  const bool waits = kind == LoadKind::restore || kind == LoadKind::site_sync ||
                     (kind == LoadKind::full_sync && !node_->config().lazyfree_replica_flush);
  if (in_place && waits) wait_for_old_data(load.on_progress);
  auto loaded = load_rdb_file(fs_, path, filter ? filtering : loader, load);
  if (loaded) {
    log_rdb_load(*loaded, load);
    if (filtering.skipped > 0) log::warning("Skipped {} keys that belong to other shards", filtering.skipped);
    if (in_place) load_parts(*node_, loaded->parts, kind);
    keys_loaded_ = loaded->keys_loaded;
    keys_expired_ = loaded->keys_expired;
    keys_foreign_ = loaded->keys_foreign;
  } else {
    keys.drop_site_tables();
  }
  loading_ended();
  return loaded;
}

namespace {

// Discards the entries of a file that is only being checked.
class NullLoader final : public DataLoader {
 public:
  Result<> insert(int, std::string_view, Value, std::optional<WallTime>) override { return {}; }
};

// A full node has about 7% of its memory left, and reading a value can take a few times its size.
uint64_t max_checked_value_bytes(Node& node) {
  constexpr uint64_t kShareOfLimit = 128;
  const MemoryGuard* guard = node.evictor().guard();
  return guard == nullptr ? 0 : guard->budget().hard_limit() / kShareOfLimit;
}

// A file that was saved with `rdbchecksum no` has zeros in its place.
bool has_rdb_checksum(FileSystem& fs, const std::string& path, const RdbLoad& load) {
  if (load.version < rdb::kFirstVersionWithChecksum) return false;
  std::array<char, sizeof(uint64_t)> stored{};
  const auto file = fs.open(path, FileSystem::Mode::read);
  if (!file || !(*file)->read_at(load.bytes - stored.size(), stored)) return false;
  return std::ranges::any_of(stored, [](char byte) { return byte != 0; });
}

}  // namespace

Result<RdbLoad> DatasetLoader::check_rdb(const std::string& path, const std::function<bool()>& wanted,
                                         const KeyFilter& filter, DatasetSize* size) {
  NullLoader nowhere;
  FilteringLoader filtering(size != nullptr ? static_cast<DataLoader&>(*size) : nowhere, filter);
  RdbLoadOptions options;
  options.max_value_bytes = max_checked_value_bytes(*node_);
  bool dropped = false;
  options.on_dropped = [&](std::string_view key, uint64_t bytes, std::optional<WallTime> expires_at) {
    dropped = true;
    if (size != nullptr && (!filter || filter(key))) size->add(bytes, expires_at);
  };
  options.databases = node_->keys().database_count();
  options.limits = node_->config().encodings;
  options.leave_out_foreign = leaves_out_foreign();
  options.on_progress = [this, &wanted](uint64_t) -> Result<> {
    node_->server().serve_meanwhile();
    if (io_.stopped()) return fail("interrupted by shutdown");
    if (!wanted()) return fail("the load was cancelled");
    return {};
  };
  auto checked = load_rdb_file(fs_, path, filtering, options);
  if (!checked || !dropped || has_rdb_checksum(fs_, path, *checked)) return checked;
  // Nothing vouches for the dropped parts, and a load that fails leaves the node empty. The keys have been counted already.
  options.max_value_bytes = 0;
  return load_rdb_file(fs_, path, nowhere, options);
}

namespace {

std::string why_not_executed(std::span<const std::string_view> argv, std::string_view reply, int databases) {
  const std::string_view command = argv[0];
  if (iequals(command, "SELECT") && argv.size() == 2) {
    return fmt::format("The AOF uses database {}, but `databases` is {}: raise it. Stopped", argv[1], databases);
  }
  if (iequals(command, "EVALSHA") || iequals(command, "EVALSHA_RO")) {
    return fmt::format(
        "The AOF runs a script ({}) whose source it does not contain, so its writes cannot be replayed. Load the "
        "AOF with the Redis that wrote it, run SAVE there, and start from that RDB file. Stopped",
        command);
  }
  const std::string_view error = resp::without_arguments(reply.substr(0, reply.find('\r')));
  if (error.starts_with("-ERR unknown command")) return fmt::format("Unknown command '{}'", command);
  return fmt::format(
      "This version cannot apply a command {} in the AOF ({}): load it with the server that wrote it. Stopped", command,
      error.substr(1));
}

}  // namespace

Result<std::optional<AofLoad>> DatasetLoader::replay(AppendOnlyFile& aof) {
  server::Session session(node_->server().next_client_id());
  SlowLoader slow(node_->keys(), options_.key_load_delay);
  DataLoader& loader = options_.key_load_delay.count() != 0 ? slow : static_cast<DataLoader&>(node_->keys());
  const SiteParts& site = node_->site();
  bool in_transaction = false;
  const AofExecutor execute = [&](std::span<const std::string_view> argv, std::optional<size_t> number) -> Result<> {
    if (options_.key_load_delay.count() != 0 && number) [[unlikely]]
      slow.wait();
    const bool alone_at_site = site.has_state && !in_transaction;
    if (alone_at_site) site.replay->begin_transaction();
    const bool executed = node_->execute_from_log(session, argv, number.value_or(Node::kAlone));
    if (alone_at_site) site.replay->end_transaction();
    if (executed) return {};
    // Too few `databases` are no damage to the file.
    return std::unexpected(Error{why_not_executed(argv, session.reply().buffer(), node_->keys().database_count()),
                                 iequals(argv[0], "SELECT") ? ENOTSUP : 0});
  };
  AofLoadOptions options;
  options.beside_rdb = !options_.dbfilename.empty() && fs_.exists(join_path(options_.dir, options_.dbfilename));
  options.prefetch = [&](std::span<const std::span<const std::string_view>> commands) {
    std::array<Node::Upcoming, Node::kMaxPrefetched> requests;
    for (size_t i = 0; i < commands.size(); ++i) requests[i] = {&session, commands[i]};
    node_->prefetch({requests.data(), commands.size()});
  };
  options.on_transaction = [&](bool begins) {
    in_transaction = begins;
    if (begins && site.has_state) site.replay->begin_transaction();
    if (!begins && site.replay != nullptr) site.replay->end_transaction();
  };
  options.load_truncated = options_.aof_load_truncated;
  options.whole_turns = options_.replication.strict;
  prepare_parts(*node_, LoadKind::aof);
  options.on_parts = [this](const SavedParts& saved) { load_parts(*node_, saved, LoadKind::aof); };
  if (LinkControl* links = node_->links()) {
    options.on_no_receipts = [links] { links->load({}); };
    options.on_receipts = [links](int64_t offset) { links->receipts_follow(offset); };
  }
  node_->set_replay_dialect(CommandDialect::common);
  options.on_dialect = [this](CommandDialect dialect) { node_->set_replay_dialect(dialect); };
  options.rdb = load_options();
  options.rdb.on_progress = serve_while_loading(0);
  options.on_size = [this](uint64_t bytes) {
    LoadingState loading = *node_->loading();
    loading.total_bytes = bytes;
    node_->set_loading(loading);
  };
  node_->keys().begin(clock_.wall_now(), ExpiryMode::ignore);
  const uint64_t errors = node_->statistics().counters.unexpected_error_replies;
  auto loaded = aof.load(loader, execute, options);
  if (site.replay != nullptr && !(loaded && site.has_state)) site.replay->load({});  // A base may be truncated.
  loading_ended();
  node_->closed(session);
  if (loaded && *loaded) {
    keys_loaded_ = (*loaded)->keys;
    keys_foreign_ = (*loaded)->keys_foreign;
    // After a command has failed, this is not the data that a voter had at that offset.
    const bool failed = node_->statistics().counters.unexpected_error_replies > errors;
    if (failed && options_.replication.strict) (*loaded)->replication_exact = false;
  }
  return loaded;
}

}  // namespace holdfast::node
