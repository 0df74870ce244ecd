#include "common/fs/spare_room.h"

#include <cerrno>
#include <mutex>
#include <utility>

namespace holdfast {

namespace {

std::mutex room_mutex;
RoomMaker room_maker;

}  // namespace

void set_room_maker(RoomMaker maker) {
  const std::lock_guard lock(room_mutex);
  room_maker = std::move(maker);
}

bool make_room_after(int code, const std::string& path) {
  if (code != ENOSPC && code != EDQUOT) return false;
  const std::lock_guard lock(room_mutex);
  const bool freed = room_maker && room_maker(path);
  errno = code;
  return freed;
}

}  // namespace holdfast
