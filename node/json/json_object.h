// A JSON document as the value of a key. A packed document lies in its key's block.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "common/memory/clone_account.h"
#include "node/json/document.h"
#include "node/types/object.h"
#include "node/types/value.h"

namespace holdfast::node {

class JsonObject final : public Object {
 public:
  static constexpr ValueType kType = ValueType::json;
  static constexpr Packed kEmpty = {ValueForm::json, "\xe8"};  // null
  static_assert(static_cast<uint8_t>(kEmpty.bytes[0]) == json::tag::kNull);

  explicit JsonObject(json::Document document) : document_(std::move(document)) {}
  explicit JsonObject(LentBytes lent) : lent_(reinterpret_cast<const char*>(lent.data)) {}
  JsonObject(JsonObject&&) = default;

  // Returns a value to store in the keyspace. It may borrow from the document of `root`.
  static Value value_of(json::View root);

  json::View root() const { return document_ ? document_->root() : lent_; }
  // Calls `change(json::Document&)`, after which earlier views are invalid.
  template <class Change>
  void edit(Change&& change) {
    own_bytes();
    change(*document_);
    document_->shrink_to_fit();
    account_.leave(document_->take_unshared_bytes());
  }
  void own_bytes() {
    if (!document_) document_.emplace(lent_);
  }

  ValueType type() const override { return kType; }
  std::string_view encoding() const override { return "raw"; }
  size_t size() const override { return root().is_container() ? root().size() : 0; }
  bool may_be_empty() const override { return true; }
  size_t memory_bytes() const override;
  size_t effort() const override;
  std::unique_ptr<Object> clone() const override { return std::make_unique<JsonObject>(json::Document(root())); }
  std::unique_ptr<Object> freeze() override;
  std::optional<Packed> pack(PackRoom& room) const override;
  void report_to(const memory::CloneAccount& account) override { account_.set(account); }
  Object* relocate(Compaction& work) override;
  bool compact(CompactionCursor& cursor, Compaction& work) override;

 private:
  json::View lent_;
  std::optional<json::Document> document_;
  memory::CloneAccount::Number account_;
};

}  // namespace holdfast::node
