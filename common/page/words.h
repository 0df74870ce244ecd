// Numbers and times as people read them. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "common/page/html.h"
#include "common/time/clock.h"

namespace holdfast::page {

std::string size_words(uint64_t bytes);  // "512 B", "1.5 MB", "12 GB" (1 KB is 1024 B)
std::string span_words(Nanos time);      // "0.4 ms", "0.74 s", "12 s", "3 min", "2 h 5 min", "3 days"
std::string count_words(uint64_t count, std::string_view things);  // "1 replica", "2 replicas"
std::string url_text(std::string_view name);                       // percent-encoded, for a path or a query

// A moment. Without the script it is shown in UTC; the script shows it in the reader's time zone, or how long ago it was
// ("for 0.8 s"), and keeps that true.
Html moment(int64_t unix_ms);
Html time_since(int64_t unix_ms);
Html time_until(int64_t unix_ms);
Html time_ago(int64_t unix_ms);

}  // namespace holdfast::page
