#include "common/session/session.h"

#include "common/session/client_tracking.h"

namespace holdfast::server {

void Session::take_message(const std::shared_ptr<SharedMessage>& message) {
  const size_t begin = output_.size();
  output_.append(message->text());
  message_came(begin);
}

size_t Session::memory_bytes() const {
  return object_bytes() + input_bytes() + input_free_bytes() + output_.capacity() + output_block_bytes() +
         name.capacity() + library_name.size() + library_version.size() + subscription_bytes +
         (data == nullptr ? 0 : data->memory_bytes()) + (tracking == nullptr ? 0 : tracking->memory_bytes());
}

}  // namespace holdfast::server
