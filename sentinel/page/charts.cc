#include "sentinel/page/charts.h"

#include <algorithm>
#include <vector>

#include "common/page/words.h"

namespace holdfast::sentinel {

namespace {

using page::html;
using page::Html;

constexpr double kChartWidth = 300, kChartHeight = 60, kChartMargin = 3;  // in units of the drawing
constexpr Millis kShortestSpan = Seconds(60);

struct Chart {
  std::string_view title, source;
  std::optional<double> LoadSample::* value;
  std::string (*words)(double);
};

std::string rate_words(double rate) {
  return rate < 10'000 ? fmt::format("{:.0f}", rate) : fmt::format("{:.0f} k", rate / 1000);
}
std::string latency_words(double seconds) { return page::span_words(Nanos(static_cast<int64_t>(seconds * 1e9))); }
std::string bytes_words(double bytes) { return page::size_words(static_cast<uint64_t>(std::min(bytes, 1e19))); }

constexpr Chart kCharts[] = {
    {"Requests/s", "On the primary", &LoadSample::commands_per_second, rate_words},
    {"Latency", "PING to the primary", &LoadSample::latency_seconds, latency_words},
    {"Memory", "On the primary", &LoadSample::memory_bytes, bytes_words},
    {"Free disk space", "On the fullest node", &LoadSample::disk_free_bytes, bytes_words},
};

struct Point {
  double x, y;
};

Html area_of(std::span<const Point> points) {
  if (points.empty()) return {};
  std::string line;
  for (const Point& point : points) line += fmt::format("{}{:.1f} {:.1f}", line.empty() ? 'M' : 'L', point.x, point.y);
  return html("<path class=\"area\" d=\"{}V{}H{:.1f}z\"/><path class=\"line\" d=\"{}h0\"/>", line, kChartHeight,
              points.front().x, line);
}

// The scale starts at zero, and an outage is a gap.
Html drawing_of(const Chart& chart, std::span<const LoadSample> samples, double peak, Millis span) {
  Html drawn =
      html("<svg viewBox=\"0 0 {} {}\" preserveAspectRatio=\"none\" aria-hidden=\"true\">", kChartWidth, kChartHeight);
  std::vector<Point> points;
  for (const LoadSample& sample : samples) {
    const std::optional<double>& value = sample.*chart.value;
    const double age = static_cast<double>(samples.back().unix_ms - sample.unix_ms) / static_cast<double>(span.count());
    if (value && age >= 0 && age <= 1) {
      points.push_back(
          {kChartWidth * (1 - age), kChartHeight - (kChartHeight - kChartMargin) * (peak > 0 ? *value / peak : 0)});
    } else {
      drawn.add(area_of(points));
      points.clear();
    }
  }
  return drawn.add(area_of(points)).add("</svg>");
}

}  // namespace

Html load_charts(std::span<const LoadSample> samples) {
  if (samples.empty()) return {};
  const Millis span =
      std::clamp<Millis>(Millis(samples.back().unix_ms - samples.front().unix_ms), kShortestSpan, LoadSample::kKeptFor);
  const auto minutes = std::chrono::round<std::chrono::minutes>(span).count();
  Html shown = html("<section><h2>The last {}</h2><div class=\"charts\">",
                    minutes == 1 ? "minute" : fmt::format("{} minutes", minutes));
  for (const Chart& chart : kCharts) {
    std::optional<double> peak;
    for (const LoadSample& sample : samples) peak = std::max(peak, sample.*chart.value);
    const std::optional<double>& latest = samples.back().*chart.value;
    shown.add("<figure><figcaption>{} <b>{}</b></figcaption>{}<p class=\"quiet\">{}</p></figure>", chart.title,
              latest ? chart.words(*latest) : "unknown", drawing_of(chart, samples, peak.value_or(0), span),
              peak ? fmt::format("{}. Peak: {}.", chart.source, chart.words(*peak)) : "Nothing has been reported.");
  }
  return shown.add("</div></section>");
}

}  // namespace holdfast::sentinel
