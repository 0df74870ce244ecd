#include "node/persistence/aof_journal.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/random.h"
#include "common/log/log.h"
#include "node/formats/primitives/crc64.h"

namespace holdfast::node {

namespace {

// Each record begins a block, so that the syncs of two records never wait for each other's page.
constexpr uint64_t kBlock = 4096;
constexpr uint64_t kMagic = 0x314c4e524a464f41;  // "AOFJRNL1"

// The first block. The name of the log's file and the id of the kernel follow.
struct Head {
  uint64_t magic;
  uint64_t checksum;  // CRC-64 of all that follows
  uint64_t nonce;     // record checksums start from it, so no client can write a value that looks like a record
  uint32_t name_bytes;
  uint32_t kernel_bytes;
};

// The record's bytes follow.
struct RecordHead {
  uint64_t checksum;  // CRC-64, from the nonce on, of all that follows
  uint64_t sequence;  // each record has the next number
  uint64_t position;  // of the bytes in the log's file
  uint64_t lacking;   // how many bytes before them the file may lack
  uint64_t bytes;
};
static_assert(sizeof(Head) == 32 && sizeof(RecordHead) == 40 && std::endian::native == std::endian::little);
constexpr size_t kHeadChecked = offsetof(Head, nonce), kRecordChecked = offsetof(RecordHead, sequence);

constexpr uint64_t whole_blocks(uint64_t bytes) { return (bytes + kBlock - 1) / kBlock * kBlock; }
constexpr uint64_t size_of_record(uint64_t bytes) { return whole_blocks(sizeof(RecordHead) + bytes); }

template <class T>
std::string_view bytes_of(const T& object) {
  return {reinterpret_cast<const char*>(&object), sizeof object};
}

struct JournalRecord {
  RecordHead head;
  std::string_view bytes;
};

// The contents of a journal: records of any age, in order.
struct JournalContent {
  std::string name, kernel;
  std::vector<JournalRecord> records;
};

std::optional<JournalRecord> record_at(std::string_view journal, uint64_t at, uint64_t nonce) {
  JournalRecord record;
  const std::string_view rest = journal.substr(at);
  if (rest.size() < sizeof record.head) return std::nullopt;
  std::memcpy(&record.head, rest.data(), sizeof record.head);
  if (record.head.bytes == 0 || record.head.bytes > rest.size() - sizeof record.head) return std::nullopt;
  record.bytes = rest.substr(sizeof record.head, record.head.bytes);
  const std::string_view checked = rest.substr(kRecordChecked, sizeof record.head - kRecordChecked + record.head.bytes);
  if (crc64(nonce, checked) != record.head.checksum) return std::nullopt;
  return record;
}

// Returns nothing if the journal was never finished.
std::optional<JournalContent> parse(std::string_view journal) {
  Head head;
  if (journal.size() < kBlock) return std::nullopt;
  std::memcpy(&head, journal.data(), sizeof head);
  const uint64_t size = sizeof head + uint64_t{head.name_bytes} + head.kernel_bytes;
  if (head.magic != kMagic || size > kBlock) return std::nullopt;
  if (crc64(0, journal.substr(kHeadChecked, size - kHeadChecked)) != head.checksum) return std::nullopt;
  JournalContent content{.name = std::string(journal.substr(sizeof head, head.name_bytes)),
                         .kernel = std::string(journal.substr(sizeof head + head.name_bytes, head.kernel_bytes)),
                         .records = {}};
  for (uint64_t at = kBlock; at < journal.size();) {
    const auto record = record_at(journal, at, head.nonce);
    at += record ? size_of_record(record->bytes.size()) : kBlock;
    if (record) content.records.push_back(*record);
  }
  std::ranges::sort(content.records, {}, [](const JournalRecord& record) { return record.head.sequence; });
  return content;
}

// Returns the records that continue, without a gap, from what is durable in the file.
std::vector<JournalRecord> needed(const std::vector<JournalRecord>& records) {
  uint64_t reach = 0;
  for (const JournalRecord& record : records) {
    reach = std::max(reach, record.head.position - std::min(record.head.lacking, record.head.position));
  }
  std::vector<JournalRecord> chain;
  for (const JournalRecord& record : records) {
    const uint64_t end = record.head.position + record.bytes.size();
    if (end <= reach) continue;
    if (record.head.position > reach) break;  // what is between was never reported as durable
    chain.push_back(record);
    reach = end;
  }
  return chain;
}

// Returns whether the file agrees with the records. Lost bytes do not count: they are beyond the file's end, or zeros.
Result<bool> agree(File& file, const std::vector<JournalRecord>& records) {
  std::string there;
  for (const JournalRecord& record : records) {
    there.resize(record.bytes.size());
    const auto got = file.read_at(record.head.position, there);
    if (!got) return std::unexpected(got.error());
    const auto same = [](char is, char was) { return is == was || is == '\0'; };
    if (!std::equal(there.begin(), there.begin() + static_cast<ptrdiff_t>(*got), record.bytes.begin(), same))
      return false;
  }
  return true;
}

}  // namespace

Result<std::unique_ptr<AofJournal>> AofJournal::create(FileSystem& fs, std::string path, std::string_view file_name,
                                                       uint64_t bytes) {
  HOLDFAST_ASSERT(bytes % (2 * kBlock) == 0);
  const std::string kernel = fs.kernel();
  Head head{.magic = kMagic,
            .checksum = 0,
            .nonce = system_random(),
            .name_bytes = static_cast<uint32_t>(file_name.size()),
            .kernel_bytes = static_cast<uint32_t>(kernel.size())};
  std::string first(bytes_of(head));
  first.append(file_name).append(kernel);
  if (first.size() > kBlock) return fail("the name {} is too long", file_name);
  head.checksum = crc64(0, std::string_view(first).substr(kHeadChecked));
  std::memcpy(first.data(), &head, sizeof head);

  auto file = fs.open(path, FileSystem::Mode::update);
  if (!file) return std::unexpected(std::move(file.error()));
  Result<> done = (*file)->truncate(0);
  const std::string zeros(std::min<uint64_t>(bytes, 1024 * 1024), '\0');
  const uint64_t end = kBlock + bytes;
  for (uint64_t at = 0; done && at < end; at += zeros.size()) {
    done = (*file)->write_at(at, std::string_view(zeros).substr(0, end - at));
  }
  if (done) done = (*file)->write_at(0, first);
  if (done) done = (*file)->sync();
  if (done) done = fs.sync_directory(directory_of(path));
  if (!done) {
    (void)fs.remove(path);
    return std::unexpected(std::move(done.error()));
  }
  return std::unique_ptr<AofJournal>(new AofJournal(std::move(*file), bytes, head.nonce));
}

AofJournal::AofJournal(std::unique_ptr<File> file, uint64_t bytes, uint64_t nonce)
    : file_(std::move(file)), nonce_(nonce) {
  uint64_t at = kBlock;
  for (Half& half : halves_) {
    half = {.begin = at, .end = at + bytes / 2, .next = at, .offset = 0};
    at = half.end;
  }
}

bool AofJournal::has_room(uint64_t bytes, const Place& place, uint64_t known_durable) const {
  const uint64_t size = size_of_record(bytes);
  const Half &now = halves_[current_], &other = halves_[1 - current_];
  if (bytes > kMaxRecord || size > now.end - now.begin) return false;
  return size <= now.end - now.next || known_durable >= other.offset || place.file_durable == place.begin;
}

Result<> AofJournal::add(std::string_view bytes, const Place& place) {
  const uint64_t size = size_of_record(bytes.size());
  began_half_ = size > halves_[current_].end - halves_[current_].next;
  if (began_half_) {
    current_ = 1 - current_;
    halves_[current_].next = halves_[current_].begin;
  }
  RecordHead head{.checksum = 0,
                  .sequence = ++sequence_,
                  .position = place.position,
                  .lacking = place.begin - place.file_durable,
                  .bytes = bytes.size()};
  record_.assign(bytes_of(head)).append(bytes);
  head.checksum = crc64(nonce_, std::string_view(record_).substr(kRecordChecked));
  std::memcpy(record_.data(), &head, sizeof head);
  Half& half = halves_[current_];
  const uint64_t at = half.next;
  half.next += size;
  half.offset = place.begin + bytes.size();
  return file_->write_at(at, record_);
}

Result<uint64_t> replay_aof_journal(FileSystem& fs, const std::string& path) {
  if (!fs.exists(path)) return 0;
  const auto text = read_whole_file(fs, path);
  if (!text) return std::unexpected(text.error());
  const auto journal = parse(*text);
  const std::string target = journal ? join_path(directory_of(path), journal->name) : "";
  if (!journal || !fs.exists(target)) return 0;
  auto file = fs.open(target, FileSystem::Mode::update);
  if (!file) return std::unexpected(std::move(file.error()));
  const auto size = (*file)->size();
  if (!size) return std::unexpected(size.error());
  const std::vector<JournalRecord> records = needed(journal->records);
  const auto agreed = agree(**file, records);
  if (!agreed) return std::unexpected(agreed.error());
  const bool cut = !records.empty() && records.front().head.position > *size;  // into what was durable
  if (!*agreed || cut) {
    log::warning("{} has changed since its journal was written, by another program or by hand. It is loaded as it is",
                 journal->name);
    return 0;
  }
  const bool same_kernel = !journal->kernel.empty() && journal->kernel == fs.kernel();
  uint64_t end = *size;
  for (const JournalRecord& record : records) {
    // Also writes what seems to be there: after a failed sync, only the kernel's memory may have it.
    std::string_view bytes = record.bytes;
    if (same_kernel) bytes = bytes.substr(0, *size > record.head.position ? *size - record.head.position : 0);
    if (bytes.empty()) break;
    if (auto written = (*file)->write_at(record.head.position, bytes); !written) {
      return std::unexpected(std::move(written.error()));
    }
    end = std::max(end, record.head.position + bytes.size());
  }
  if (!records.empty()) {
    if (auto synced = (*file)->sync(); !synced) return std::unexpected(std::move(synced.error()));
  }
  return end - *size;
}

Result<> remove_aof_journal(FileSystem& fs, const std::string& path) {
  if (!fs.exists(path)) return {};
  if (auto removed = fs.remove(path); !removed) return removed;
  return fs.sync_directory(directory_of(path));
}

}  // namespace holdfast::node
