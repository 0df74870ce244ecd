#include "node/snapshot/large_value.h"

#include <algorithm>
#include <utility>

#include "common/memory/clone_account.h"
#include "node/snapshot/element_buffer.h"

namespace holdfast::node {

namespace {

// The number of bytes written at once.
constexpr size_t kPiece = 64 * 1024;

// --- Strings ---

class LargeText final : public LargeValue {
 public:
  LargeText(int db, const Entry& entry, std::string_view text)
      : LargeValue(db, entry.key(), expiry_of(entry)), text_(text), living_(&entry) {}

  bool write(RecordStream& out, const SnapshotFormat& format) override {
    if (written_ == 0) format.begin_text(out, head(), text_.size());
    out.put_bytes(text_.substr(written_, kPiece));
    written_ += std::min(kPiece, text_.size() - written_);
    if (written_ < text_.size()) return true;
    format.end_text(out, head());
    return false;
  }
  size_t held_bytes() const override {
    if (held_ != nullptr && claimed_ == 0) claimed_ = memory::claim_left_behind(held_);
    return claimed_ + own_.memory_bytes();
  }
  void dispose(Reclaimer& reclaimer) override { reclaimer.reclaim(std::move(own_), 0); }
  const Entry* living() const override { return living_; }
  void leave(MutableText* text) override {
    living_ = nullptr;
    if (text == nullptr) held_ = memory::hold(text_);
    if (held_ != nullptr) return;
    own_ = text != nullptr ? std::move(*text) : MutableText(text_);
    text_ = own_;
  }

 private:
  MutableText own_;
  std::shared_ptr<const void> held_;  // what keeps a text in place that may change or go
  mutable size_t claimed_ = 0;        // its memory, once the data has it no more
  std::string_view text_;
  const Entry* living_ = nullptr;
  size_t written_ = 0;
};

// --- Hashes, sets, sorted sets ---

class LargeTable final : public LargeValue, private TableCut {
 public:
  LargeTable(int db, const Entry& entry, Object& object, size_t& held)
      : LargeValue(db, entry.key(), expiry_of(entry)),
        table_(object.table()),
        codec_(*codec_of(object.type()).table),
        head_(object),
        held_(held) {
    table_->begin_cut(*this);
  }
  ~LargeTable() override { abandon(); }

  bool write(RecordStream& out, const SnapshotFormat& format) override {
    const size_t enough = out.bytes() + kPiece;
    if (!writer_) {
      writer_ = format.elements(out, head(), codec_, head_);
      return true;
    }
    while (!earlier_.empty()) {
      if (out.bytes() >= enough) return true;
      writer_->element(earlier_.next());
    }
    if (earlier_.bytes() > 0) earlier_.clear();
    const bool all = table_->cut_segment(cursor_, [&](Entry& entry) {
      if (out.bytes() >= enough) return false;
      put(entry);
      return true;
    });
    if (!all || cursor_ != 0) return true;
    table_->end_cut(true);
    writer_->finish();
    return false;
  }
  size_t held_bytes() const override { return earlier_.bytes() + (own_ ? own_->memory_bytes() : 0); }
  void dispose(Reclaimer& reclaimer) override {
    abandon();
    if (own_) reclaimer.reclaim(std::move(*own_), 0);
  }

 private:
  void abandon() {
    if (table_->cut() == this) table_->end_cut(false);
  }
  void put(const Entry& entry) { put(codec_.element_of(entry)); }
  void put(const ElementView& element) {
    if (writer_) return writer_->element(element);
    const size_t before = earlier_.bytes();
    earlier_.add(element);
    held_ += earlier_.bytes() - before;
  }

  void preserve(Entry& entry, MutableText* text) override {
    if (text == nullptr) return put(entry);
    put({.name = entry.key(), .value = *text, .expires_ms = expiry_of(entry)});
  }
  void moved(Dict& table) override { table_ = &table; }
  void adopt(Dict&& table) override {
    own_.emplace(std::move(table));
    held_ += own_->memory_bytes();
  }

  Dict* table_;
  const TableCodec& codec_;
  const TableHead head_;
  size_t& held_;
  std::unique_ptr<ElementWriter> writer_;
  ElementBuffer earlier_;
  std::optional<Dict> own_;
  uint64_t cursor_ = 0;
};

// --- Values that can be frozen ---

class LargeSequence final : public LargeValue {
 public:
  LargeSequence(int db, const Entry& entry, Object& object, std::atomic<size_t>& held)
      : LargeValue(db, entry.key(), expiry_of(entry)),
        object_(object.freeze()),
        account_(object_->memory_bytes(), held) {
    object.report_to(account_);
  }

  bool write(RecordStream& out, const SnapshotFormat& format) override {
    constexpr int kStopsAtOnce = 64;
    const size_t enough = out.bytes() + kPiece;
    if (!writing_) writing_.emplace(format.sequence(out, head(), *object_));
    for (int left = kStopsAtOnce; left > 0 && out.bytes() < enough; --left) {
      if (!writing_->resume()) return false;
    }
    account_.shrink_to(object_->memory_bytes());
    return true;
  }
  void dispose(Reclaimer& reclaimer) override {
    writing_.reset();
    reclaimer.reclaim(std::move(object_), 0);
  }

 private:
  std::unique_ptr<Object> object_;
  memory::CloneAccount account_;
  std::optional<SlicedWrite> writing_;
};

}  // namespace

std::unique_ptr<LargeValue> make_living_text(int db, const Entry& entry, std::string_view text) {
  return std::make_unique<LargeText>(db, entry, text);
}

std::unique_ptr<LargeValue> make_large_table(int db, const Entry& entry, Object& object, size_t& held) {
  return std::make_unique<LargeTable>(db, entry, object, held);
}

std::unique_ptr<LargeValue> make_large_sequence(int db, const Entry& entry, Object& object, std::atomic<size_t>& held) {
  return std::make_unique<LargeSequence>(db, entry, object, held);
}

}  // namespace holdfast::node
