#include "node/sites/store/staged_key.h"

#include "common/base/text.h"
#include "node/json/parser.h"

namespace holdfast::node {

using sites::CellType;

StagedKey::StagedKey(CellReader& reader, int db, const Entry* stored)
    : reader_(reader),
      db_(db),
      stored_(stored),
      type_(CellReader::type(stored).value_or(CellType::string)),
      size_(CellReader::size(stored)),
      expiry_(stored == nullptr ? std::nullopt : stored->expires_at()) {}

std::optional<std::string_view> StagedKey::value(sites::Cell cell) const {
  if (type() != cell.type) return std::nullopt;
  if (whole_) return *whole_;
  if (const auto staged = elements_.find(cell.name); staged != elements_.end()) return staged->second.value;
  return cleared_ ? std::nullopt : reader_.value(db_, stored_, cell);
}

std::vector<sites::OwnedCell> StagedKey::cells() const {
  if (whole_) return {sites::OwnedCell(sites::Cell{type_, {}})};
  std::vector<sites::OwnedCell> found = reader_.cells(db_, cleared_ ? nullptr : stored_);
  std::erase_if(found, [&](const sites::OwnedCell& cell) { return elements_.contains(cell.name); });
  for (const auto& [name, element] : elements_) {
    if (element.value) found.emplace_back(sites::Cell{type_, name});
  }
  return found;
}

void StagedKey::set_value(sites::Cell cell, std::string_view value) {
  if (cell.type != type_) remove_key();
  type_ = cell.type;
  if (type_ == CellType::zset && !parse_double(value)) return remove_value(cell);
  if (!is_whole(type_)) return stage(cell, value);
  if (type_ == CellType::json) {
    auto document = json::parse(value, json::kMaxDepth);
    if (!document) return remove_value(cell);
    document_.emplace(std::move(*document));
  }
  whole_ = value;
  size_ = 1;
}

void StagedKey::remove_value(sites::Cell cell) { is_whole(cell.type) ? remove_key() : stage(cell, std::nullopt); }

void StagedKey::remove_key() {
  cleared_ = true;
  size_ = 0;
  expiry_.reset();
  whole_.reset();
  elements_.clear();
}

void StagedKey::stage(sites::Cell cell, std::optional<std::string_view> value) {
  const size_t staged = elements_.size();
  // Cells usually arrive in order.
  const auto at = elements_.try_emplace(elements_.end(), std::string(cell.name));
  const bool is_new = elements_.size() > staged;
  Element& element = at->second;
  if (element.value) --size_;
  element.value = value;
  if (element.value) ++size_;
  const auto stored = reader_.value(db_, stored_, cell);
  element.stored = stored.has_value();
  element.differs = stored != element.value;
  if (is_new && stored && !cleared_) --size_;
  if (size_ == 0) expiry_.reset();
  if (!element.stored && !element.value) elements_.erase(at);
}

}  // namespace holdfast::node
