#include "node/formats/rdb/rdb_reader.h"

#include <algorithm>
#include <cerrno>
#include <set>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "common/log/log.h"
#include "common/memory/arena.h"
#include "common/memory/usage.h"
#include "common/process/helper_thread.h"
#include "node/formats/primitives/rdb_decoder.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/rdb/batch_queue.h"
#include "node/formats/rdb/reader_output.h"
#include "node/formats/rdb/unsupported_keys.h"
#include "node/formats/rdb/version_advice.h"
#include "node/formats/rdb/writer_dialect.h"
#include "node/formats/sites/saved_site.h"
#include "node/formats/values/rdb_foreign.h"
#include "node/formats/values/rdb_hash_template.h"
#include "node/formats/values/rdb_value.h"

namespace holdfast::node {

namespace {

class Reader {
 public:
  // `rules`: the output takes batches of `batch_size` entries. Their `access` changes from key to key.
  Reader(ByteSource& source, ReaderOutput& out, EntryBatch::Rules* rules, size_t batch_size,
         const RdbLoadOptions& options)
      : in_(source, options.verify_checksum), out_(out), rules_(rules), batch_size_(batch_size), options_(options) {
    if (rules != nullptr) {
      batch_.emplace(*rules);
      new_key_ = rules->access;
    }
    in_.keep_at_most(options.max_value_bytes);
    if (options_.on_progress) in_.on_refill([this] { return report_if_due(); });
  }

  Result<RdbLoad> run() {
    const bool read = read_header() && read_records() && read_checksum();
    // Entries before a fault stay loaded.
    const bool delivered = deliver() && deliver_site_entries();
    if (refused_) return std::unexpected(unsupported_.refusal(read));
    if (!delivered || !read) return std::unexpected(in_.error());
    load_.keys_foreign = unsupported_.count();
    if (load_.keys_foreign > 0) load_.warnings.push_back(unsupported_.warning());
    load_.bytes = in_.offset();
    find_replication();
    return std::move(load_);
  }

 private:
  bool read_header();
  bool read_records();
  bool read_opcode(uint8_t opcode, bool& ended);
  bool read_aux();
  bool take_settings(std::string saved);
  bool take_site_state(std::string saved);
  bool take_site_entry(std::string entry);
  bool deliver_site_entries();
  bool read_select_db();
  bool read_module_aux();
  bool read_function();
  bool skip_lengths(int count);
  bool read_expire(size_t bytes);
  bool read_idle();
  bool read_frequency();
  bool read_entry(uint8_t type);
  bool skip_unsupported(const RdbValueType& type, const std::string& description);
  void note_correction(const std::string& what);
  bool read_checksum();
  bool read_resize_db();
  bool has_expired(std::optional<WallTime> expires_at) const;
  bool add(std::string_view key, Value&& value, std::optional<WallTime> expires_at);
  bool deliver();
  Result<> report_if_due();
  void find_replication();

  RdbDecoder in_;
  ReaderOutput& out_;
  EntryBatch::Rules* const rules_;
  std::optional<EntryBatch> batch_;
  const size_t batch_size_;
  const RdbLoadOptions& options_;
  EncodingLimits limits_ = options_.limits;
  RdbLoad load_;
  int db_ = 0;
  std::optional<WallTime> expires_at_;  // of the next key
  std::optional<Access> use_;           // of the next key
  Access new_key_{0};                   // the use of keys of which the file says nothing
  std::string key_;
  std::vector<std::string> site_entries_;  // not delivered yet
  size_t site_entry_bytes_ = 0;
  uint64_t corrected_ = 0;
  UnsupportedKeys unsupported_;
  bool refused_ = false;           // The rest of the file is read only to count its unsupported keys.
  std::set<std::string> modules_;  // whose data was skipped
  uint64_t next_progress_ = 0;
};

bool Reader::read_header() {
  char header[rdb::kHeaderBytes];
  if (!in_.read_bytes(header, sizeof header)) return false;
  const std::string_view text(header, sizeof header);
  auto version = rdb_version(text);
  if (!version) return in_.failed(std::move(version.error()));
  load_.version = *version;
  return true;
}

bool Reader::read_records() {
  bool ended = false;
  while (!ended) {
    if (in_.offset() >= next_progress_) {
      if (auto done = report_if_due(); !done) return in_.failed(std::move(done.error()));
    }
    uint8_t lead = 0;
    if (!in_.read_byte(lead)) return false;
    if (!(lead >= rdb::kFirstOpcode ? read_opcode(lead, ended) : read_entry(lead))) return false;
  }
  return true;
}

bool Reader::read_opcode(uint8_t opcode, bool& ended) {
  const bool valkey = load_.version >= rdb::kMinValkeyVersion;
  switch (opcode) {
    case rdb::kKeepKey:
      return true;
    case rdb::kHashTemplate:
      return valkey ? in_.corrupt("Unexpected command between keys") : read_rdb_template(in_);
    case rdb::kKeyMetadata:
      return valkey ? read_rdb_slot_import(in_, load_.parts.slot_records.emplace_back()) : skip_rdb_key_metadata(in_);
    case rdb::kSlotInfo:
      return skip_lengths(3);
    case rdb::kFunction2:
      return read_function();
    case rdb::kFunctionPreGa:
      return in_.failed({"Pre-release function format not supported.", ENOTSUP});
    case rdb::kModuleAux:
      return read_module_aux();
    case rdb::kIdle:
      return read_idle();
    case rdb::kFreq:
      return read_frequency();
    case rdb::kAux:
      return read_aux();
    case rdb::kResizeDb:
      return read_resize_db();
    case rdb::kExpireTimeMs:
      return read_expire(8);
    case rdb::kExpireTime:
      return read_expire(4);
    case rdb::kSelectDb:
      return read_select_db();
    default:
      ended = true;
      return true;  // kEof
  }
}

bool Reader::skip_lengths(int count) {
  uint64_t ignored = 0;
  for (int i = 0; i < count; ++i) {
    if (!in_.read_length(ignored)) return false;
  }
  return true;
}

bool Reader::read_resize_db() {
  constexpr uint64_t kBytesPerKey = 8;  // hardly any key is smaller, so a count of more keys than that is not believed
  uint64_t keys = 0;
  if (!in_.read_length(keys) || !skip_lengths(1)) return false;
  if (batch_ && !refused_) batch_->expect(db_, std::min(keys, options_.source_bytes / kBytesPerKey));
  return true;
}

bool Reader::read_aux() {
  constexpr size_t kMaxKept = 1000;  // limits the fields that a hostile file can make us store
  std::string name;
  std::string value;
  if (!in_.read_string(name) || !in_.read_string(value)) return false;
  if (name == rdb::kAuxSiteEntries) return take_site_entry(std::move(value));
  if (name == rdb::kAuxSettings) return take_settings(std::move(value));
  if (name == rdb::kAuxSiteState) return take_site_state(std::move(value));
  if (name == rdb::kAuxLinkRecord) {
    load_.parts.link_record = std::make_shared<const std::string>(std::move(value));
    return true;
  }
  if (name == rdb::kAuxAofBase || name == rdb::kAuxAofPreamble) load_.aof_base = value != "0";
  if (name == rdb::kAuxUsedMemory && options_.used_memory != nullptr) {
    options_.used_memory->store(parse_uint64(value).value_or(0), std::memory_order_relaxed);
  }
  if (name == rdb::kAuxMigrationTask && !value.empty()) {
    load_.parts.slot_records.push_back({"CLUSTER", "SYNCSLOTS", "CONF", "ASM-TASK", value});
  } else if (name == rdb::kAuxSlotRecord) {
    const std::vector<std::string_view> args = split(value, ',');
    load_.parts.slot_records.emplace_back(args.begin(), args.end());
  } else if (name == rdb::kAuxOpenSlots || name == rdb::kAuxValkeyOpenSlots) {
    load_.parts.open_slots = value;
  }
  if (load_.aux.size() < kMaxKept) load_.aux[std::move(name)] = std::move(value);
  return true;
}

bool Reader::take_settings(std::string saved) {
  auto table = settings::parse_table(saved);
  if (!table) return in_.failed(std::move(table.error()));
  if (options_.limits_with) limits_ = options_.limits_with(limits_, *table);
  load_.parts.settings = std::move(saved);
  return true;
}

bool Reader::take_site_state(std::string saved) {
  if (auto state = parse_site_state(saved); !state) return in_.failed(std::move(state.error()));
  load_.parts.site_state = std::move(saved);
  return true;
}

bool Reader::take_site_entry(std::string entry) {
  constexpr size_t kDeliveredBytes = 64 * 1024;
  if (auto checked = check_site_entry(entry, options_.databases); !checked)
    return in_.failed(std::move(checked.error()));
  if (refused_ || !options_.load_site_tables) return true;
  site_entry_bytes_ += entry.size();
  site_entries_.push_back(std::move(entry));
  return site_entry_bytes_ < kDeliveredBytes || deliver_site_entries();
}

bool Reader::deliver_site_entries() {
  if (std::exchange(site_entry_bytes_, 0) == 0) return true;
  auto taken = out_.take_site_entries(std::exchange(site_entries_, {}), in_.offset());
  return taken || in_.failed(std::move(taken.error()));
}

bool Reader::read_function() { return in_.read_string(load_.parts.libraries.emplace_back()); }

bool Reader::read_module_aux() {
  constexpr size_t kMaxTold = 100;
  std::string module;
  if (!skip_rdb_module_aux(in_, module)) return false;
  if (find_module_codec(module) != nullptr) return true;  // The keys of these types need no other data.
  if (modules_.size() >= kMaxTold || !modules_.insert(module).second) return true;
  load_.warnings.push_back(fmt::format("Skipped data of the module {} that belongs to no key", module));
  return true;
}

bool Reader::read_select_db() {
  uint64_t db = 0;
  if (!in_.read_length(db)) return false;
  if (db >= static_cast<uint64_t>(options_.databases)) {
    return in_.failed({fmt::format("FATAL: Data file was created with a Redis server configured to handle more than {} "
                                   "databases. Exiting",
                                   options_.databases),
                       ENOTSUP});
  }
  db_ = static_cast<int>(db);
  if (!load_.replication) find_replication();  // its fields stand before the first database
  return true;
}

bool Reader::read_expire(size_t bytes) {
  uint64_t bits = 0;
  if (!in_.read_little_endian(bits, bytes)) return false;
  expires_at_ = from_unix_ms(bytes == 4 ? int64_t{static_cast<int32_t>(bits)} * 1000 : static_cast<int64_t>(bits));
  return true;
}

// What the policy does not go by is passed over, as in Redis.
bool Reader::read_idle() {
  uint64_t seconds = 0;
  if (!in_.read_length(seconds)) return false;
  if (!options_.uses_until || new_key_.is_counted()) return true;
  const auto idle_ms = static_cast<int64_t>(std::min(seconds, uint64_t{Access::kLongestIdleMs / 1000})) * 1000;
  use_ = Access::at(to_unix_ms(*options_.uses_until) - idle_ms);
  return true;
}

bool Reader::read_frequency() {
  uint8_t counter = 0;
  if (!in_.read_byte(counter)) return false;
  if (options_.uses_until && new_key_.is_counted()) {
    use_ = Access::counted(counter, to_unix_ms(*options_.uses_until));
  }
  return true;
}

bool Reader::read_entry(uint8_t type) {
  if (type == rdb::kTypeString) {
    std::string_view key, text;
    if (in_.read_texts_in_place(key, text)) {
      return add(key, Value::borrowed_string(text), std::exchange(expires_at_, std::nullopt));
    }
  }
  const RdbValueType* row = find_rdb_value_type(type, load_.version);
  if (row == nullptr) return in_.corrupt(fmt::format("Unknown RDB encoding type {}", type));
  if (!in_.read_string(key_)) return false;
  RdbValue result;
  const bool read = type == rdb::kTypeString ? in_.read_string_value(result.value, RdbDecoder::Lifetime::borrowed)
                                             : read_rdb_value(in_, *row, limits_, result);
  if (!read) return false;
  if (const uint64_t dropped = in_.take_dropped_bytes(); dropped != 0 && options_.on_dropped) {
    options_.on_dropped(key_, dropped, expires_at_);
  }
  if (!result.unsupported.empty()) return skip_unsupported(*row, result.unsupported);
  if (in_.corrected()) note_correction(in_.take_correction());
  const auto expires_at = std::exchange(expires_at_, std::nullopt);
  if (result.value) return add(key_, std::move(*result.value), expires_at);
  use_.reset();
  constexpr uint64_t kMaxTold = 10;
  if (++load_.keys_empty <= kMaxTold)
    load_.warnings.push_back(fmt::format("rdbLoadObject skipping empty key: {}", key_));
  return true;
}

void Reader::note_correction(const std::string& what) {
  constexpr uint64_t kMaxTold = 100;
  if (++corrected_ > kMaxTold) return;
  load_.warnings.push_back(
      fmt::format("The stored value of key {} in DB {} was corrected: {}", in_quotes(key_), db_, what));
}

bool Reader::has_expired(std::optional<WallTime> expires_at) const {
  return expires_at && options_.drop_expired_at && *expires_at <= *options_.drop_expired_at &&
         (!options_.is_site || load_.parts.site_state.empty());
}

bool Reader::add(std::string_view key, Value&& value, std::optional<WallTime> expires_at) {
  const Access use = std::exchange(use_, std::nullopt).value_or(new_key_);
  const bool expired = has_expired(expires_at);
  ++(expired ? load_.keys_expired : load_.keys_loaded);
  if (refused_ || (expired && !load_.replication)) return true;
  if (batch_) {
    rules_->access = use;
    batch_->add(db_, key, std::move(value), expires_at);
    return batch_->size() < batch_size_ || deliver();
  }
  auto inserted = out_.insert(db_, key, std::move(value), expires_at);
  return inserted || in_.failed(std::move(inserted.error()));
}

bool Reader::deliver() {
  if (!batch_ || batch_->empty()) return true;
  auto taken = out_.take(*batch_, in_.offset());
  return taken || in_.failed(std::move(taken.error()));
}

bool Reader::skip_unsupported(const RdbValueType& type, const std::string& description) {
  const bool skippable = type.skip != nullptr;
  use_.reset();
  if (has_expired(std::exchange(expires_at_, std::nullopt)) && skippable) {
    ++load_.keys_expired;
  } else {
    unsupported_.add(db_, key_, description, skippable);
    refused_ = !options_.leave_out_foreign || !skippable;
  }
  return skippable && type.skip(in_);
}

bool Reader::read_checksum() {
  if (load_.version < rdb::kFirstVersionWithChecksum) return true;
  const uint64_t computed = in_.checksum();
  uint64_t stored = 0;
  if (!in_.read_little_endian(stored, 8)) return false;
  if (!options_.verify_checksum) return true;
  if (stored == 0) {
    load_.warnings.push_back("RDB file was saved with checksum disabled: no check performed.");
    return true;
  }
  if (stored == computed) return true;
  return in_.failed(
      {fmt::format("Wrong RDB checksum expected: ({:x}) but got ({:x}). Aborting now.", computed, stored), 0});
}

Result<> Reader::report_if_due() {
  if (in_.offset() < next_progress_) return {};
  next_progress_ = in_.offset() + options_.progress_interval_bytes;
  return options_.on_progress ? options_.on_progress(in_.offset()) : Result<>();
}

void Reader::find_replication() {
  const auto field = [this](std::string_view name) -> std::string_view {
    const auto found = load_.aux.find(std::string(name));
    return found == load_.aux.end() ? std::string_view() : std::string_view(found->second);
  };
  const auto id = RunId::parse(field(rdb::kAuxReplId));
  const auto offset = parse_int64(field(rdb::kAuxReplOffset));
  const auto db = parse_int64(field(rdb::kAuxReplStreamDb));
  if (!id || !offset) return;
  const bool db_sound = db && *db >= -1 && *db < options_.databases;
  load_.replication = ReplicationPosition{*id, *offset, db_sound ? static_cast<int>(*db) : 0};
  load_.replication->dialect = dialect_of_stream(load_);
  const auto former = RunId::parse(field(rdb::kAuxFormerId));
  const auto former_offset = parse_int64(field(rdb::kAuxFormerOffset));
  if (!former || !former_offset) return;
  load_.replication->former_id = *former;
  load_.replication->former_offset = *former_offset;
}

}  // namespace

bool begins_as_rdb(std::string_view first_bytes) {
  return first_bytes.starts_with(rdb::kMagic) || first_bytes.starts_with(rdb::kValkeyMagic);
}

Result<int> rdb_version(std::string_view header) {
  const bool valkey = header.starts_with(rdb::kValkeyMagic);
  if (header.starts_with(rdb::kCompressedMagic) || header.starts_with(rdb::kEarlyCompressedMagic)) {
    return std::unexpected(Error{
        "The file is compressed as a whole: save it with `rdbcompression yes` on the Valkey that wrote it", ENOTSUP});
  }
  if (!begins_as_rdb(header)) return fail("Wrong signature trying to load DB from file");
  const std::string_view digits = header.substr((valkey ? rdb::kValkeyMagic : rdb::kMagic).size());
  int version = 0;
  for (const char digit : digits) {
    if (digit < '0' || digit > '9') return fail("Wrong signature trying to load DB from file");
    version = version * 10 + (digit - '0');
  }
  const int least = valkey ? rdb::kMinValkeyVersion : rdb::kMinVersion;
  const int most = valkey ? rdb::kMaxValkeyVersion : rdb::kMaxVersion;
  if (version < least || version > most) {
    return std::unexpected(
        Error{fmt::format("Can't handle RDB format version {}{}: this server reads versions {} to {}", version,
                          valkey ? " of Valkey" : "", least, most),
              ENOTSUP});
  }
  return version;
}

namespace {

constexpr size_t kBatch = 64;          // some 10 KB of keys and values, still in the cache when they are inserted
constexpr size_t kQueuedBatch = 2048;  // larger, because a hand-over between threads costs more

// Inserts the entries that another thread decodes.
Result<> insert_queued(BatchQueue& queue, DataLoader& loader, const RdbLoadOptions& options) {
  constexpr Millis kPatience{1};  // between progress reports while a long value is being decoded
  for (uint64_t bytes = 0, next_progress = 0;;) {
    BatchQueue::Taken taken = queue.take(kPatience);
    if (taken.finished) return {};
    if (taken.batch) {
      bytes = taken.bytes;
      if (auto done = loader.insert_batch(*taken.batch); !done) return done;
      if (auto done = LoaderOutput(loader).take_site_entries(std::move(taken.site_entries), bytes); !done) return done;
      queue.give_back(std::move(*taken.batch));
    }
    if (!options.on_progress || (taken.batch && bytes < next_progress)) continue;
    next_progress = bytes + options.progress_interval_bytes;
    if (auto done = options.on_progress(bytes); !done) return done;
  }
}

// Returns nothing if the thread cannot be created.
std::optional<Result<RdbLoad>> load_by_two_threads(ByteSource& source, DataLoader& loader, EntryBatch::Rules& rules,
                                                   const RdbLoadOptions& options) {
  BatchQueue queue(rules);
  RdbLoadOptions decoding = options;
  decoding.on_progress = nullptr;
  Result<RdbLoad> decoded;
  const unsigned arena = memory::arena_of_thread();
  const auto decode = [&] {
    process::name_thread("load_decode");
    const memory::ThreadAccount account;
    memory::use_arena(arena);  // the executor owns the entries: it frees them and puts others in their place
    QueueOutput output(queue);
    decoded = Reader(source, output, &rules, kQueuedBatch, decoding).run();
    queue.finish();
  };
  auto decoder = process::start_thread(decode);
  if (!decoder) {
    log::notice("Decoding the RDB file on the main thread, which is slower: {}", decoder.error().text);
    return std::nullopt;
  }
  const Result<> inserted = insert_queued(queue, loader, options);
  if (!inserted) queue.cancel();
  decoder->join();
  if (!inserted) return std::unexpected(inserted.error());
  return decoded;
}

}  // namespace

Result<RdbLoad> load_rdb(ByteSource& source, DataLoader& loader, const RdbLoadOptions& options) {
  auto rules = loader.load_rules();
  std::optional<Result<RdbLoad>> loaded;
  if (rules && options.decode_aside) loaded = load_by_two_threads(source, loader, *rules, options);
  if (!loaded) {
    LoaderOutput output(loader);
    loaded = Reader(source, output, rules ? &*rules : nullptr, kBatch, options).run();
  }
  loader.end_load();
  return std::move(*loaded);
}

void log_rdb_load(const RdbLoad& loaded, const RdbLoadOptions& options) {
  if (options.answers_as) {
    if (const auto advice = version_advice(loaded, *options.answers_as)) log::warning("{}", *advice);
  }
  for (const std::string& warning : loaded.warnings) log::warning("{}", warning);
  log::notice("Done loading RDB, keys loaded: {}, keys expired: {}.", loaded.keys_loaded, loaded.keys_expired);
}

Result<RdbLoad> load_rdb_file(FileSystem& fs, const std::string& path, DataLoader& loader,
                              const RdbLoadOptions& options) {
  auto file = fs.open(path, FileSystem::Mode::read);
  if (!file) return std::unexpected(std::move(file.error()));
  RdbLoadOptions known = options;
  if (const auto size = (*file)->size()) known.source_bytes = *size;
  FileSource source(**file);
  return load_rdb(source, loader, known);
}

}  // namespace holdfast::node
