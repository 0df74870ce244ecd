#include "node/role/wait_meter.h"

#include <algorithm>

namespace holdfast::node {

// While the executor is away, it can neither pass work on nor see it complete, so that time does not count.
Nanos WaitMeter::Probe::age(const PendingWork& work, Instant now, Nanos late) {
  if (awaited_ && work.done < *awaited_ && *awaited_ <= work.requested) {
    since_ = std::min(since_ + late, now);
  } else {
    awaited_ = work.any() ? std::optional(work.requested) : std::nullopt;
    since_ = now;
  }
  return now - since_;
}

void WaitMeter::add(const Sample& sample, Instant now) {
  const Nanos late = std::max(sample.late, Nanos(0));
  const Nanos aof = aof_.age(sample.aof, now, late), voters = voters_.age(sample.voters, now, late);
  const Nanos background = std::max(fsync_.age(sample.fsync, now, late), state_file_.age(sample.state_file, now, late));
  const Nanos disk = std::max<Nanos>(aof, background - kGrace);
  disk_lags_ = std::max(aof, background) > Nanos(0);
  waits_.disk_stalls = std::max(aof, background) >= kStall;
  waits_.disk_hangs = aof >= kHang;

  const Nanos busy = std::clamp(sample.busy, Nanos(0), late);
  const Nanos pause = late - busy < kPeriod ? Nanos(0) : late - busy;  // every timer is a little late
  const Nanos blocked = std::min(pause, sample.in_files);
  readings_.push_back({now, std::max(disk, blocked), voters, pause - blocked});
  while (now - readings_.front().at >= kWindow) readings_.pop_front();
  waits_.disk = longest(&Reading::disk);
  waits_.voters = longest(&Reading::voters);
  waits_.cpu = longest(&Reading::cpu);

  // A slow command neither prolongs slowness nor ends it.
  if (slow_since_) {
    *slow_since_ += busy;
    last_slow_ += busy;
  }
  track_slowness(std::max(disk, voters), pause, now);
}

// A pause of the executor is seen only when it is over. A single one, however long, must not look like lasting slowness.
void WaitMeter::track_slowness(Nanos pending, Nanos pause, Instant now) {
  const Nanos wait = std::max(pending, pause);
  if (slow_since_ && now - wait - last_slow_ > kBreak) slow_since_.reset();
  if (wait > kSlow) {
    if (!slow_since_) slow_since_ = now - std::max<Nanos>(pending, kSlow);
    last_slow_ = now;
  }
  waits_.slow_for = Millis(slow_since_ ? count_ms(last_slow_ - *slow_since_) : 0);
}

Millis WaitMeter::longest(Nanos Reading::* kind) const {
  return Millis(count_ms(std::ranges::max(readings_, {}, kind).*kind));
}

bool WaitMeter::take_prompt(Instant now) {
  if (!waits_.slow() || now < next_prompt_) return false;
  next_prompt_ = now + Seconds(1);
  return true;
}

}  // namespace holdfast::node
