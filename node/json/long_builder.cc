#include "node/json/long_builder.h"

#include <algorithm>

#include "node/json/blocks.h"
#include "node/json/packed_header.h"
#include "node/json/text.h"

namespace holdfast::node::json {

void LongBuilder::add(std::string_view values, const char* names) {
  if (kind_ == Kind::array) return children_.append(Records::elements, values);
  std::string records;
  for (const char* value = values.data(); value != values.data() + values.size(); value = skip(value)) {
    const auto serial = static_cast<Serial>(keys_.size());
    const std::string_view name = take_any_name(names);
    keys_.push_back(index_key(name, serial));
    append_word(records, serial);
    append_string(records, name);
    records.append(value, encoded_size(value));
  }
  children_.append(Records::members, records);
}

std::string LongBuilder::finish() {
  keys_.resize(sort_distinct(keys_, [this](Serial earlier, Serial later) { return merge(earlier, later); }));
  const std::string_view keys(reinterpret_cast<const char*>(keys_.data()), keys_.size() * sizeof(uint64_t));
  std::string out;
  append_container(out, kind_, {.children = std::move(children_), .index = {Records::index, keys}});
  if (block_memory(out.data()) > kMaxUnmeasuredBytes) text_size(View(out.data()));
  return out;
}

bool LongBuilder::merge(Serial earlier, Serial later) {
  const RunTree::Found first = children_.lower_bound(earlier), second = children_.lower_bound(later);
  if (View(first.record + sizeof(Serial)).escaped() != View(second.record + sizeof(Serial)).escaped()) return false;
  std::string value;
  size_t unshared = 0;
  children_.edit(second.position, unshared, [&](std::string& records, size_t at) {
    const char* name = &records[at + sizeof(Serial)];
    value.assign(skip(name), encoded_size(skip(name)));
    release(name);
    records.erase(at, sizeof(Serial) + encoded_size(name) + value.size());
  });
  children_.edit(first.position, unshared, [&](std::string& records, size_t at) {
    const char* old = skip(&records[at + sizeof(Serial)]);
    release(old);
    records.replace(old - records.data(), encoded_size(old), value);
  });
  return true;
}

}  // namespace holdfast::node::json
