#include "node/json/frozen_json.h"

#include "common/base/assert.h"
#include "node/json/blocks.h"
#include "node/json/text.h"

namespace holdfast::node {

FrozenJson::FrozenJson(json::View root) : text_size_(json::text_size(root)), unwritten_bytes_(root.memory_bytes()) {
  begin(opening_, root);
}

std::unique_ptr<Object> FrozenJson::clone() const {
  HOLDFAST_ASSERT(false);  // The result of Object::freeze() may only be written and destroyed.
  return nullptr;
}

void FrozenJson::begin(std::string& out, json::View value) {
  if (!json::is_pointer(value.bytes())) return json::append_text(out, value);
  if (value.kind() == json::Kind::string) {
    rest_of_string_ = string_.emplace(value).root().escaped();
    out += '"';
    return;
  }
  const json::RunTree& children = json::long_container(value.bytes()).children;
  unwritten_bytes_ -= json::block_memory(value.bytes()) - children.memory_bytes();
  out += open_.emplace_back(children, value.kind() == json::Kind::object).object ? '{' : '[';
}

void FrozenJson::write(std::string& out, size_t size) {
  out += std::exchange(opening_, {});
  while (out.size() < size && (string_ || !open_.empty())) {
    if (!rest_of_string_.empty()) {
      const std::string_view piece = rest_of_string_.substr(0, size - out.size());
      out += piece;
      rest_of_string_.remove_prefix(piece.size());
    } else if (string_) {
      out += '"';
      unwritten_bytes_ -= string_->memory_bytes();
      string_.reset();
    } else if (Open& open = open_.back(); const char* value = open.values.take(unwritten_bytes_)) {
      if (open.written > 0) out += open.object && open.written % 2 == 1 ? ':' : ',';
      ++open.written;
      begin(out, json::View(value));
      json::release(value);
    } else {
      out += open.object ? '}' : ']';
      open_.pop_back();
    }
  }
}

}  // namespace holdfast::node
