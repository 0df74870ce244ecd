#include "node/json/document.h"

#include <functional>
#include <limits>
#include <utility>

#include "node/json/blocks.h"
#include "node/json/builder.h"
#include "node/json/numbers.h"
#include "node/json/packed_header.h"
#include "node/json/text.h"

namespace holdfast::node::json {

namespace {

// A large container is packed again below this length of text. It is far from the limit, so that a container near the
// limit is not converted back and forth.
constexpr size_t kRepackBelow = kMaxPackedBytes / 4;

// Removes children of a container, or inserts some. An object gets only one at a time, at its end.
struct Splice {
  Position first = 0, removed = 0;
  std::span<const View> inserted = {};
  std::string_view name = {};
};

// An encoded value in a buffer that owns it: the document's root, or a run that is being edited.
struct Slot {
  std::string& buffer;
  size_t at;

  char* bytes() const { return buffer.data() + at; }
  View view() const { return View(bytes()); }
  Slot of(const char* inner) const { return {buffer, static_cast<size_t>(inner - buffer.data())}; }
};

Document rebuilt(View container, const Splice& splice = {}) {
  Builder builder;
  const auto add = [&](std::string_view name, View value) {
    if (container.kind() == Kind::object) builder.name(name);
    builder.value(value);
  };
  builder.begin(container.kind());
  for (Children child = container.children(); child->position < splice.first; ++child) add(child->name, child->value);
  for (const View value : splice.inserted) add(splice.name, value);
  for (const Child& child : container.children(splice.first + splice.removed)) add(child.name, child.value);
  builder.end();
  return builder.finish();
}

// Performs one edit, and updates the containers around it.
class Editor {
 public:
  explicit Editor(size_t& unshared) : unshared_(unshared) {}

  void replace(Slot root, Location location, View value) {
    descend(root, location, [&](Slot slot) {
      if (in_long_container_) growth_ = text_size(value) - text_size(slot.view());
      overwrite(slot, value);
    });
  }

  void splice(Slot root, Location location, const Splice& splice) {
    descend(root, location, [&](Slot slot) {
      const bool is_long = is_pointer(slot.bytes());
      if (in_long_container_ || is_long) growth_ = growth_of(slot.view(), splice);
      if (!(is_long ? splice_long(slot, splice) : splice_packed(slot, splice))) {
        overwrite(slot, rebuilt(slot.view(), splice).root());
      }
    });
  }

  void append(Slot root, Location location, std::string_view escaped) {
    growth_ = escaped.size();
    descend(root, location, [&](Slot slot) {
      if (is_pointer(slot.bytes()) && shared_memory(slot.bytes()) == 0) return extend_string(slot.bytes(), escaped);
      overwrite(slot, Document::string(std::string(slot.view().escaped()).append(escaped)).root());
    });
  }

  void edit_children(Slot root, Location location, std::span<const Position> positions,
                     const Document::ChildChange& change) {
    descend(root, location, [&](Slot slot) {
      is_pointer(slot.bytes()) ? edit_long(slot, positions, change) : edit_packed(slot, positions, change);
    });
  }

 private:
  void edit_packed(Slot slot, std::span<const Position> positions, const Document::ChildChange& change) {
    Builder builder;
    builder.begin(slot.view().kind());
    for (const Child& child : slot.view().children()) {
      std::optional<Document> edited;
      if (!positions.empty() && positions.front() == child.position) {
        positions = positions.subspan(1);
        if (!change(edited.emplace(child.value))) continue;
      }
      if (slot.view().kind() == Kind::object) builder.name(child.name);
      builder.value(edited ? edited->root() : child.value);
    }
    builder.end();
    replace(slot, {}, builder.finish().root());
  }

  void edit_long(Slot slot, std::span<const Position> positions, const Document::ChildChange& change) {
    const Kind kind = slot.view().kind();
    const size_t former_text = text_size(slot.view());
    LongContainer& container = own_container(slot.bytes());
    const Position former_size = container.children.size();
    // Appends the edited record to `out`, unless its child is removed.
    const auto edit_record = [&](const char* record, const char* value, std::string& out) {
      const std::string_view name = kind == Kind::object ? View(record + sizeof(Serial)).escaped() : "";
      Document child{View(value)};
      release(value);
      growth_ -= child_text_size(kind, name, child.root());
      if (change(child)) {
        growth_ += child_text_size(kind, name, child.root());
        append_copy(out.append(record, value), child.root());
      } else {
        if (kind == Kind::object) remove_name(container, record);
        child = Document();
      }
      unshared_ += child.take_unshared_bytes();
    };
    const auto edit_run = [&](std::string& records, size_t at) {
      std::string out(records, 0, at);
      for (Position position = positions.front(); at < records.size(); ++position) {
        const char* record = &records[at];
        const char* value = kind == Kind::object ? skip(record + sizeof(Serial)) : record;
        at = skip(value) - records.data();
        if (positions.empty() || positions.front() != position) {
          out.append(record, skip(value));
        } else {
          positions = positions.subspan(1);
          edit_record(record, value, out);
        }
      }
      records.swap(out);
    };
    while (!positions.empty()) {
      const Position removed = former_size - container.children.size();
      container.children.edit(positions.front() - removed, unshared_, std::ref(edit_run));
    }
    if (container.children.size() == 0) ++growth_;  // for the closing bracket
    finish_long(slot, former_text);
  }

  void finish_long(Slot slot, size_t former_text) {
    long_container(slot.bytes()).text_size = former_text + growth_;
    if (former_text + growth_ < kRepackBelow) overwrite(slot, rebuilt(slot.view()).root());
  }

  template <class Change>
  void descend(Slot slot, Location location, const Change& change) {
    if (location.empty()) return change(slot);
    if (is_pointer(slot.bytes())) {
      in_long_container_ = true;
      const size_t former_text = text_size(slot.view());
      LongContainer& container = own_container(slot.bytes());
      const auto change_run = [&](std::string& records, size_t at) {
        if (slot.view().kind() == Kind::object) at = skip(&records[at + sizeof(Serial)]) - records.data();
        descend({records, at}, location.subspan(1), change);
      };
      container.children.edit(location.front(), unshared_, std::ref(change_run));
      return finish_long(slot, former_text);
    }
    const Slot child = slot.of(slot.view().at(location.front()).bytes());
    const size_t former_size = slot.buffer.size();
    descend(child, location.subspan(1), change);
    auto header = PackedHeader::of(slot.bytes());
    header.length += slot.buffer.size() - former_size;
    if (header.fits() && !is_pointer(child.bytes())) return write_header(slot, header);
    const Document larger = rebuilt(slot.view());
    release(child.bytes());
    put(slot, kFixedBytes[tag_of(slot.bytes())] + header.length, larger.root());
  }

  static size_t growth_of(View container, const Splice& splice) {
    size_t growth = 0;
    for (const View value : splice.inserted) growth += child_text_size(container.kind(), splice.name, value);
    for (Children child = container.children(splice.first); child->position < splice.first + splice.removed; ++child) {
      growth -= child_text_size(container.kind(), child->name, child->value);
    }
    // An empty container has no child that accounts for its closing bracket.
    if (container.size() == 0) --growth;
    if (container.size() + splice.inserted.size() == splice.removed) ++growth;
    return growth;
  }

  // These two return false, without a change, if the container has to be rebuilt instead.
  static bool splice_packed(Slot slot, const Splice& splice) {
    auto header = PackedHeader::of(slot.bytes());
    header.number += splice.inserted.size() - splice.removed;
    const bool object = header.form != tag::kArray;
    const bool may_have_shape = header.form == tag::kShaped || (object && header.number <= Shape::kMaxFields);
    if (may_have_shape || splice.name.size() > kMaxShortString) return false;
    const auto start_of = [&](Position position) {
      if (position == slot.view().size()) return slot.of(skip(slot.bytes())).at;
      return slot.of(position == 0 ? body_of(slot.bytes()) : skip(slot.view().at(position - 1).bytes())).at;
    };
    std::string inserted;
    for (const View value : splice.inserted) {
      if (is_pointer(value.bytes()) || inserted.size() > kMaxPackedBytes) return false;
      if (object) append_string(inserted, splice.name);
      append_copy(inserted, value);
    }
    const size_t from = start_of(splice.first), removed = start_of(splice.first + splice.removed) - from;
    header.length += inserted.size() - removed;
    if (!header.fits()) return false;
    slot.buffer.replace(from, removed, inserted);
    write_header(slot, header);
    return true;
  }

  bool splice_long(Slot slot, const Splice& splice) {
    const bool object = slot.view().kind() == Kind::object;
    LongContainer& container = own_container(slot.bytes());
    const uint64_t serial = container.children.last_key() + 1;
    if (text_size(slot.view()) + growth_ < kRepackBelow || serial > std::numeric_limits<Serial>::max()) return false;
    container.text_size += growth_;
    remove_children(container, object, splice.first, splice.removed);
    if (splice.inserted.empty()) return true;
    std::string inserted;
    if (object) {
      append_word(inserted, static_cast<Serial>(serial));
      append_string(inserted, splice.name);
      const uint64_t key = index_key(splice.name, static_cast<Serial>(serial));
      container.index.edit(container.index.lower_bound(key).position, unshared_, [&](std::string& keys, size_t at) {
        keys.insert(at, reinterpret_cast<const char*>(&key), sizeof key);
      });
    }
    for (const View value : splice.inserted) append_copy(inserted, value);
    container.children.edit(splice.first, unshared_,
                            [&](std::string& records, size_t at) { records.insert(at, inserted); });
    return true;
  }

  void remove_children(LongContainer& container, bool object, Position first, Position count) {
    const auto remove_from_run = [&](std::string& records, size_t from) {
      const char* record = &records[from];
      for (; count > 0 && record != records.data() + records.size(); --count, record = skip(record)) {
        if (object) record = remove_name(container, record);
        drop(record);
      }
      records.erase(from, record - &records[from]);
    };
    while (count > 0) container.children.edit(first, unshared_, std::ref(remove_from_run));
  }

  // Takes a member out of the index and drops its name. Returns its value.
  const char* remove_name(LongContainer& container, const char* member) {
    const char* name = member + sizeof(Serial);
    const auto indexed = container.index.lower_bound(index_key(View(name).escaped(), load<Serial>(member)));
    container.index.edit(indexed.position, unshared_,
                         [](std::string& keys, size_t at) { keys.erase(at, sizeof(uint64_t)); });
    drop(name);
    return skip(name);
  }

  void drop(const char* value) {
    unshared_ += shared_memory(value);
    release(value);
  }

  void overwrite(Slot slot, View value) {
    drop(slot.bytes());
    put(slot, encoded_size(slot.bytes()), value);
  }

  static void put(Slot slot, size_t replaced_bytes, View value) {
    slot.buffer.replace(slot.at, replaced_bytes, value.bytes(), encoded_size(value.bytes()));
    share(value.bytes());
  }

  static void write_header(Slot slot, const PackedHeader& header) {
    std::array<char, PackedHeader::kMaxBytes> room{};
    slot.buffer.replace(slot.at, kFixedBytes[tag_of(slot.bytes())], header.write(room));
  }

  size_t& unshared_;
  // Only large containers record the length of their text. It changes by `growth_`, which wraps around if it is negative.
  bool in_long_container_ = false;
  size_t growth_ = 0;
};

}  // namespace

Document::Document(View value) { append_copy(bytes_, value); }

// An empty string has a terminating zero, so a document that was moved from is the integer 0.
Document::Document(Document&& other) noexcept : bytes_(std::exchange(other.bytes_, {})) {}

Document& Document::operator=(Document other) noexcept {
  unshared_bytes_ += shared_memory(bytes_.data());
  bytes_.swap(other.bytes_);
  return *this;
}

Document::~Document() { release(bytes_.data()); }

Document Document::boolean(bool value) {
  return Document(std::string(1, static_cast<char>(value ? tag::kTrue : tag::kFalse)));
}

Document Document::integer(Integer value) {
  char bytes[kMaxNumberBytes];
  return Document(std::string(bytes, encode_integer(bytes, value)));
}

Document Document::real(double finite) {
  char bytes[kMaxNumberBytes];
  return Document(std::string(bytes, encode_real(bytes, finite)));
}

Document Document::string(std::string_view escaped) {
  std::string bytes;
  append_string(bytes, escaped);
  return Document(std::move(bytes));
}

Document Document::empty(Kind container) {
  std::array<char, PackedHeader::kMaxBytes> room{};
  return Document(std::string(PackedHeader{container == Kind::array ? tag::kArray : tag::kObject, 0, 0}.write(room)));
}

View Document::at(Location location) const {
  View value = root();
  for (const Position position : location) value = value.at(position);
  return value;
}

void Document::replace(Location location, View value) { Editor(unshared_bytes_).replace({bytes_, 0}, location, value); }

void Document::insert(Location array, Position before, std::span<const View> values) {
  Editor(unshared_bytes_).splice({bytes_, 0}, array, {.first = before, .inserted = values});
}

void Document::add(Location object, std::string_view escaped_name, View value) {
  Editor(unshared_bytes_)
      .splice({bytes_, 0}, object, {.first = at(object).size(), .inserted = {&value, 1}, .name = escaped_name});
}

void Document::erase(Location container, Position first, Position count) {
  Editor(unshared_bytes_).splice({bytes_, 0}, container, {.first = first, .removed = count});
}

void Document::append(Location string, std::string_view escaped) {
  Editor(unshared_bytes_).append({bytes_, 0}, string, escaped);
}

void Document::edit_children(Location container, std::span<const Position> positions, const ChildChange& change) {
  Editor(unshared_bytes_).edit_children({bytes_, 0}, container, positions, change);
}

void Document::shrink_to_fit() {
  if (is_pointer(bytes_.data())) bytes_.shrink_to_fit();
}

size_t Document::memory_bytes() const {
  const bool allocated = bytes_.capacity() > std::string().capacity();
  return (allocated ? allocation_size(bytes_.capacity() + 1) : 0) + block_memory(bytes_.data());
}

size_t Document::take_unshared_bytes() { return std::exchange(unshared_bytes_, 0); }

bool Document::compact(uint64_t& offset, Compaction& work) {
  CompactionWalk walk{work, offset};
  const bool paused = is_pointer(bytes_.data()) && compact_blocks(bytes_.data(), walk);
  offset = walk.at;
  return paused;
}

}  // namespace holdfast::node::json
