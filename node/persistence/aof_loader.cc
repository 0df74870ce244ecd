#include "node/persistence/aof_loader.h"

#include <cerrno>
#include <cstring>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/log/log.h"
#include "common/memory/mutable_text.h"
#include "node/formats/aof/aof_command_reader.h"
#include "node/formats/aof/aof_format.h"
#include "node/formats/aof/aof_torn_turn.h"
#include "node/formats/aof/aof_transactions.h"
#include "node/formats/primitives/byte_stream.h"
#include "node/formats/rdb/writer_dialect.h"
#include "node/persistence/damage.h"
#include "node/transactions/transaction.h"

namespace holdfast::node {

namespace {

// Holds a transaction's commands until its EXEC.
class HeldCommands {
 public:
  void begin(uint64_t offset) { offset_ = offset; }
  uint64_t offset() const { return offset_; }  // of MULTI
  void add(std::span<const std::string_view> argv) { commands_.emplace_back(argv, OwnedCommand::Long::taken); }

  Result<uint64_t> run(const AofExecutor& execute) {
    std::vector<std::string_view> argv;
    for (OwnedCommand& command : commands_) {
      command.views(argv);
      const memory::TextOffer offer(command.texts());
      if (auto done = execute(argv, std::nullopt); !done) return std::unexpected(std::move(done.error()));
    }
    const uint64_t count = commands_.size();
    clear();
    return count;
  }
  void clear() { commands_.clear(); }

 private:
  uint64_t offset_ = 0;
  std::vector<OwnedCommand> commands_;
};

class Loader {
 public:
  Loader(FileSystem& fs, const Clock& clock, const std::string& directory, DataLoader& data, const AofExecutor& execute,
         const AofLoadOptions& options)
      : fs_(fs), clock_(clock), directory_(directory), data_(data), execute_(execute), options_(options) {}

  Result<AofLoad> run(const AofManifest& manifest);

 private:
  Result<size_t> find_last(const std::vector<AofFile>& files);
  Result<> load_file(const AofFile& entry, bool last);
  Result<uint64_t> load_preamble(File& file, const AofFile& entry);
  Result<> load_commands(File& file, uint64_t offset, bool last);
  Result<> load_command(AofCommandReader& reader);
  void follow_place(const AofCommandReader& reader, AofTransactions::Place place);
  Result<> refuse_corrupt(const AofCommandReader& reader, std::string_view reason) const;
  void load_annotation(std::string_view annotation, uint64_t at);
  void set_dialect(CommandDialect dialect);
  Result<bool> begins_torn_turn(const AofCommandReader& reader, TornTurnFinder& finder) const;
  Result<> cut_turn(uint64_t valid_bytes);
  Result<> cut_tail(uint64_t valid_bytes, bool last);
  Result<> truncate(uint64_t valid_bytes);
  Result<> keep_tail(uint64_t valid_bytes);
  Result<> progress(uint64_t file_bytes);

  FileSystem& fs_;
  const Clock& clock_;
  const std::string& directory_;
  DataLoader& data_;
  const AofExecutor& execute_;
  const AofLoadOptions& options_;
  AofLoad load_;
  std::string name_;  // of the file being loaded
  AofTransactions transactions_;
  HeldCommands held_;
  bool counts_ = false;                             // the replication position grows with each command
  std::optional<aof::StreamPlace> in_transaction_;  // that position, with what the open transaction adds
  bool receipts_in_doubt_ = false;  // since the start of the file or a `#REPL:`, nothing has said that receipts follow
  uint64_t next_progress_ = 0;
};

Result<AofLoad> Loader::run(const AofManifest& manifest) {
  const std::vector<AofFile> files = manifest.load_order();
  const auto last = find_last(files);
  if (!last) return std::unexpected(last.error());
  for (size_t i = 0; i < files.size(); ++i) {
    const Instant begin = clock_.now();
    if (auto loaded = load_file(files[i], i >= *last); !loaded) {
      return std::unexpected(std::move(loaded.error()));
    }
    const bool base = files[i].type == AofFile::Type::base;
    log::notice("DB loaded from {} file {}: {:.3f} seconds", base ? "base" : "incr", files[i].name,
                static_cast<double>(count_ms(clock_.now() - begin)) / 1000);
  }
  return std::move(load_);
}

// Checks that all files exist. Returns the index of the last one that holds anything. Its tail may be torn, because an
// increment that was created but never written may follow it.
Result<size_t> Loader::find_last(const std::vector<AofFile>& files) {
  size_t last = 0;
  uint64_t bytes = 0;
  for (size_t i = 0; i < files.size(); ++i) {
    auto file = fs_.open(join_path(directory_, files[i].name), FileSystem::Mode::read);
    if (!file && file.error().code == ENOENT) {
      return damage(
          fail("The AOF file {} is in the manifest but it does not exist: {}", files[i].name, std::strerror(ENOENT)));
    }
    if (!file) {
      return fail("Fatal error: can't open the append log file {} for reading: {}", files[i].name, file.error().text);
    }
    const auto size = (*file)->size();
    if (!size) return std::unexpected(size.error());
    if (*size > 0) last = i;
    bytes += *size;
  }
  if (options_.on_size) options_.on_size(bytes);
  return last;
}

Result<> Loader::load_file(const AofFile& entry, bool last) {
  name_ = entry.name;
  const std::string path = join_path(directory_, entry.name);
  // Opened for writing only to cut a tail, so that a log on read-only media can be loaded.
  auto file = fs_.open(path, FileSystem::Mode::read);
  if (!file)
    return fail("Fatal error: can't open the append log file {} for reading: {}", entry.name, file.error().text);
  auto preamble = load_preamble(**file, entry);
  if (!preamble) return std::unexpected(std::move(preamble.error()));
  if (auto loaded = load_commands(**file, *preamble, last); !loaded) return loaded;
  const auto size = (*file)->size();
  if (!size) return std::unexpected(size.error());
  load_.total_bytes += *size;
  return {};
}

// Loads the RDB that the file begins with. Returns its size, or 0 if the file begins with commands.
Result<uint64_t> Loader::load_preamble(File& file, const AofFile& entry) {
  char mark[kRdbMarkBytes];
  const auto count = file.read_at(0, mark);
  if (!count) return std::unexpected(count.error());
  if (!begins_as_rdb({mark, *count})) return uint64_t{0};
  if (entry.name.ends_with(".rdb")) {
    log::notice("Reading RDB base file on AOF loading...");
  } else {
    log::notice("Reading RDB preamble from AOF file...");
  }
  RdbLoadOptions options = options_.rdb;
  options.drop_expired_at = std::nullopt;  // the commands that follow expect the keys
  options.on_progress = [this](uint64_t bytes) { return progress(bytes); };
  if (const auto size = file.size()) options.source_bytes = *size;
  FileSource source(file);
  auto loaded = load_rdb(source, data_, options);
  if (!loaded) {
    return damage(
        fail("Error reading the RDB preamble of the AOF file {}, AOF loading aborted: {}", name_, loaded.error().text),
        loaded.error());
  }
  log_rdb_load(*loaded, options);
  if (options_.on_parts) options_.on_parts(loaded->parts);
  set_dialect(dialect_of_writer(*loaded));
  load_.keys += loaded->keys_loaded;
  load_.keys_foreign += loaded->keys_foreign;
  load_.replication = loaded->replication;
  load_.replication_exact = loaded->replication.has_value();
  return loaded->bytes;
}

Result<> Loader::load_commands(File& file, uint64_t offset, bool last) {
  AofCommandReader reader(file, offset);
  TornTurnFinder finder(file);
  transactions_ = {};
  receipts_in_doubt_ = true;
  counts_ = false;  // a file that notes no place says nothing of how far its commands go
  while (true) {
    const auto item = reader.next();
    if (!item) {
      return damage(fail("Unrecoverable error reading the append only file {}: {}", name_, item.error().text),
                    item.error());
    }
    if (auto done = progress(reader.offset()); !done) return done;
    switch (*item) {
      case AofCommandReader::Item::command:
        if (std::exchange(receipts_in_doubt_, false) && options_.on_no_receipts) options_.on_no_receipts();
        if (options_.prefetch && !reader.batch().empty()) options_.prefetch(reader.batch());
        if (auto done = load_command(reader); !done) return done;
        break;
      case AofCommandReader::Item::annotation:
        if (const auto torn = last ? begins_torn_turn(reader, finder) : false; !torn) {
          return damage(fail("Unrecoverable error reading the append only file {}: {}", name_, torn.error().text),
                        torn.error());
        } else if (*torn) {
          return cut_turn(reader.offset());
        }
        load_annotation(reader.annotation(), reader.offset());
        break;
      case AofCommandReader::Item::corrupt:
        return refuse_corrupt(reader, reader.reason());
      case AofCommandReader::Item::end:
      case AofCommandReader::Item::torn:
        if (transactions_.open()) {
          log::warning("Revert incomplete MULTI/EXEC transaction from AOF file {}", name_);
          const uint64_t valid = held_.offset();
          held_.clear();
          return cut_tail(valid, last);
        }
        if (*item == AofCommandReader::Item::torn) return cut_tail(reader.offset(), last);
        return {};
    }
  }
}

Result<> Loader::refuse_corrupt(const AofCommandReader& reader, std::string_view reason) const {
  if (const std::string_view found = reader.changed_line_end(); !found.empty()) {
    return damage(fail(
        "Bad file format reading the append only file {}: its line ends are {} instead of CR LF from offset {} on, as git "
        "or a text transfer changes them. Copy the original file here in binary mode",
        name_, found, reader.offset()));
  }
  return damage(
      fail("Bad file format reading the append only file {}: make a backup of your AOF file, then use "
           "./redis-check-aof --fix <filename.manifest> (at offset {}: {})",
           name_, reader.offset(), reason));
}

Result<> Loader::load_command(AofCommandReader& reader) {
  const auto argv = reader.args();
  const memory::TextOffer offer(reader.long_texts());
  Result<uint64_t> done = uint64_t{1};
  const auto place = transactions_.next(argv.size(), argv[0], argv.size() > 1 ? argv[1] : std::string_view());
  if (counts_) follow_place(reader, place);
  switch (place) {
    case AofTransactions::Place::begin:
      held_.begin(reader.offset());
      return {};
    case AofTransactions::Place::inside:
      held_.add(argv);
      return {};
    case AofTransactions::Place::again:
      return {};
    case AofTransactions::Place::astray:
      return refuse_corrupt(reader, "EXEC without MULTI");
    case AofTransactions::Place::end:
      if (options_.on_transaction) options_.on_transaction(true);
      done = held_.run(execute_);
      if (options_.on_transaction) options_.on_transaction(false);
      break;
    case AofTransactions::Place::restart:
      log::warning(
          "The AOF file {} has an unfinished transaction at offset {}, followed by later writes. Only that "
          "transaction is skipped",
          name_, held_.offset());
      held_.clear();
      ++load_.torn_transactions;
      [[fallthrough]];
    case AofTransactions::Place::outside: {
      auto executed = execute_(argv, reader.number());
      if (!executed) done = std::unexpected(std::move(executed.error()));
    }
  }
  if (!done)
    return damage(fail("{} reading the append only file {} (at offset {})", done.error().text, name_, reader.offset()),
                  done.error());
  load_.commands += *done;
  if (!counts_ && !iequals(argv[0], "SELECT")) load_.replication_exact = false;
  return {};
}

// Adds a command's bytes to the replication position: those of a transaction at its end, since a torn one is left out.
void Loader::follow_place(const AofCommandReader& reader, AofTransactions::Place place) {
  using Place = AofTransactions::Place;
  if (place == Place::restart || place == Place::again || place == Place::astray) {
    counts_ = load_.replication_exact = false;
    return;
  }
  ReplicationPosition& position = *load_.replication;
  const auto argv = reader.args();
  const bool selects = argv.size() == 2 && iequals(argv[0], "SELECT");
  const int db = selects ? static_cast<int>(parse_int64(argv[1]).value_or(0)) : 0;
  // Only a server that has just started selects the database that is selected: another one has written from here on.
  if (selects && place == Place::outside && db == position.stream_db) {
    counts_ = load_.replication_exact = false;
    return;
  }
  if (place == Place::begin || place == Place::outside) in_transaction_ = {position.offset, position.stream_db};
  in_transaction_->offset += static_cast<int64_t>(reader.end_offset() - reader.offset());
  if (selects) in_transaction_->db = db;
  if (place == Place::end || place == Place::outside) {
    position.offset = in_transaction_->offset;
    position.stream_db = in_transaction_->db;
  }
}

void Loader::load_annotation(std::string_view annotation, uint64_t at) {
  if (transactions_.open()) return;
  if (const auto position = aof::parse_replication(annotation)) {
    load_.replication = position;
    load_.replication_exact = true;
    counts_ = false;
    receipts_in_doubt_ = true;
  } else if (annotation.starts_with(aof::kStreamDialect)) {
    const auto dialect = parse_dialect(annotation.substr(aof::kStreamDialect.size()));
    if (dialect && load_.replication) load_.replication->dialect = *dialect;
  } else if (annotation == aof::kOwnCommands) {
    set_dialect(CommandDialect::common);
  } else if (annotation == aof::kReceipts) {
    if (std::exchange(receipts_in_doubt_, false) && load_.replication && options_.on_receipts) {
      options_.on_receipts(load_.replication->offset);
    }
  } else if (std::optional<aof::StreamPlace> place; aof::parse_place(annotation, at, place) && load_.replication) {
    counts_ = load_.replication_exact = place.has_value();
    if (place) {
      load_.replication->offset = place->offset;
      load_.replication->stream_db = place->db;
    }
  }
}

void Loader::set_dialect(CommandDialect dialect) {
  load_.dialect = dialect;
  if (options_.on_dialect) options_.on_dialect(dialect);
}

Result<bool> Loader::begins_torn_turn(const AofCommandReader& reader, TornTurnFinder& finder) const {
  if (!options_.whole_turns || !options_.load_truncated || !load_.replication_exact || transactions_.open())
    return false;
  const auto bytes = aof::parse_turn(reader.annotation());
  if (!bytes) return false;
  return finder.is_torn(reader.end_offset(), *bytes, counts_ ? load_.replication->stream_db : -1);
}

// A full disk may have torn the turn, and must not keep the node from starting: no voter has acknowledged these bytes as
// being on its disk.
Result<> Loader::cut_turn(uint64_t valid_bytes) {
  log::warning("The AOF file {} ends with writes that a crash interrupted. The dataset is loaded without them.", name_);
  if (const auto kept = keep_tail(valid_bytes); !kept) log::warning("{}", kept.error().text);
  return truncate(valid_bytes);
}

Result<> Loader::cut_tail(uint64_t valid_bytes, bool last) {
  log::warning("!!! Warning: short read while loading the AOF file {}!!!", name_);
  if (!last)
    return damage(fail("Fatal error: the truncated file is not the last file ({} ends inside a command)", name_));
  if (!options_.load_truncated) {
    return damage(fail(
        "Unexpected end of file reading the append only file {}. You can: 1) Make a backup of your AOF file, then use "
        "./redis-check-aof --fix <filename.manifest>. 2) Alternatively you can set the 'aof-load-truncated' "
        "configuration option to yes and restart the server.",
        name_));
  }
  if (auto kept = keep_tail(valid_bytes); !kept) return kept;
  log::warning("AOF {} loaded anyway because aof-load-truncated is enabled", name_);
  return truncate(valid_bytes);
}

Result<> Loader::truncate(uint64_t valid_bytes) {
  log::warning("Truncating the AOF {} at offset {}", name_, valid_bytes);
  auto file = fs_.open(join_path(directory_, name_), FileSystem::Mode::append);
  if (!file) return fail("Error truncating the AOF file {}: {}", name_, file.error().text);
  const auto size = (*file)->size();
  if (size) load_.truncated_bytes = *size - valid_bytes;
  auto done = (*file)->truncate(valid_bytes);
  if (done) done = (*file)->sync();
  if (!done) return fail("Error truncating the AOF file {}: {}", name_, done.error().text);
  return {};
}

// A length that was damaged makes all that follows look like one incomplete command. Without room on the disk, the
// beginning of a command alone is given up, so that a node can start there.
Result<> Loader::keep_tail(uint64_t valid_bytes) {
  constexpr size_t kFewBytes = 64;
  if (options_.kept == nullptr) return {};
  const std::string path = join_path(directory_, name_);
  const auto file = fs_.open(path, FileSystem::Mode::read);
  if (!file) return std::unexpected(file.error());
  std::string begin(64 * 1024, '\0');
  const auto count = (*file)->read_at(valid_bytes, begin);
  if (!count) return std::unexpected(count.error());
  begin.resize(*count);
  const bool has_commands = begin.find("\n*") != std::string::npos;
  if (!has_commands && begin.find_last_not_of('\0') + 1 <= kFewBytes) return {};
  const auto kept = options_.kept->copy_tail(
      path, valid_bytes, {.kind = "cut", .label = name_, .reason = fmt::format("{} has an incomplete end", name_)});
  if (kept || !has_commands) return {};
  return fail("Can't keep the end of the AOF file {}, which must be truncated: {}", name_, kept.error().text);
}

Result<> Loader::progress(uint64_t file_bytes) {
  const uint64_t bytes = load_.total_bytes + file_bytes;
  if (bytes < next_progress_ || !options_.rdb.on_progress) return {};
  next_progress_ = bytes + options_.rdb.progress_interval_bytes;
  return options_.rdb.on_progress(bytes);
}

}  // namespace

Result<AofLoad> load_aof(FileSystem& fs, const Clock& clock, const std::string& directory, const AofManifest& manifest,
                         DataLoader& loader, const AofExecutor& execute, const AofLoadOptions& options) {
  return Loader(fs, clock, directory, loader, execute, options).run(manifest);
}

}  // namespace holdfast::node
