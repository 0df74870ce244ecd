#include "node/json/json_object.h"

#include "common/memory/allocation.h"
#include "node/json/frozen_json.h"
#include "node/types/block_mover.h"

namespace holdfast::node {

namespace {

static_assert(json::kMaxPackedBytes < PackRoom::kBytes);

Packed packed_document(json::View root) { return {ValueForm::json, {root.bytes(), json::encoded_size(root.bytes())}}; }

}  // namespace

Value JsonObject::value_of(json::View root) {
  if (!json::is_pointer(root.bytes())) return Value::borrowed(packed_document(root));
  return Value::object(std::make_unique<JsonObject>(json::Document(root)));
}

size_t JsonObject::memory_bytes() const {
  return allocation_size(sizeof *this) + (document_ ? document_->memory_bytes() : 0);
}

size_t JsonObject::effort() const { return 1 + memory_bytes() / json::kRunBytes; }

std::unique_ptr<Object> JsonObject::freeze() {
  return json::is_pointer(root().bytes()) ? std::make_unique<FrozenJson>(root()) : clone();
}

std::optional<Packed> JsonObject::pack(PackRoom& /*room*/) const {
  if (json::is_pointer(root().bytes())) return std::nullopt;
  return packed_document(root());
}

Object* JsonObject::relocate(Compaction& work) { return work.relocated(*this); }

bool JsonObject::compact(CompactionCursor& cursor, Compaction& work) {
  return document_ && document_->compact(cursor.at, work);
}

}  // namespace holdfast::node
