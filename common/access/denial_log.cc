#include "common/access/denial_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace holdfast::access {

std::string info_text(const DenialCounts& counts) {
  return fmt::format(
      "acl_access_denied_auth:{}\r\nacl_access_denied_cmd:{}\r\nacl_access_denied_key:{}\r\n"
      "acl_access_denied_channel:{}\r\nacl_access_denied_tls_cert:{}\r\n",
      counts.auth, counts.command, counts.key, counts.channel, counts.certificate);
}

void DenialLog::set_limit(size_t entries) {
  limit_ = entries;
  if (entries_.size() > limit_) entries_.resize(limit_);
}

void DenialLog::add(DenialEntry entry) {
  for (const auto& [reason, count] :
       {std::pair{"auth", &counts_.auth}, std::pair{"command", &counts_.command}, std::pair{"key", &counts_.key},
        std::pair{"channel", &counts_.channel}, std::pair{"tls-cert", &counts_.certificate}}) {
    if (entry.reason == reason) ++*count;
  }
  const auto searched = entries_.begin() + static_cast<std::ptrdiff_t>(std::min(entries_.size(), kSearched));
  const auto alike = std::find_if(entries_.begin(), searched, [&](const DenialEntry& old) {
    return old.reason == entry.reason && old.context == entry.context && old.object == entry.object &&
           old.user == entry.user && entry.at - old.at <= kAlike;
  });
  if (alike != searched) {
    entry.count += alike->count;
    entry.id = alike->id;
    entry.created = alike->created;
    entries_.erase(alike);
  } else {
    entry.id = next_id_++;
  }
  entries_.push_front(std::move(entry));
  if (entries_.size() > limit_) entries_.resize(limit_);
}

}  // namespace holdfast::access
