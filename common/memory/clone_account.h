// How many bytes a snapshot's clone of a value holds alone, known as soon as it does: eviction leaves them out.
//
// A value shares its blocks with its clone. One that the value changes or drops stays in memory for the clone, and the
// value says so to the account, by its number. That is somewhat more than the truth if a COPY of the value has the
// block too. Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace holdfast::memory {

class CloneAccount {
 public:
  // Counts up to `most` bytes, the clone's size. They are part of `sum` as long as this object exists.
  CloneAccount(size_t most, std::atomic<size_t>& sum);
  ~CloneAccount();
  CloneAccount(const CloneAccount&) = delete;
  CloneAccount& operator=(const CloneAccount&) = delete;

  // Notes that the clone has given up all but `most` of its bytes, and assumes a proportional share of the counted ones.
  void shrink_to(size_t most);

  // The value's side, a member of it. May outlive the account; then it does nothing.
  class Number {
   public:
    Number() = default;
    Number(const Number&) noexcept {}  // a copy of the value is not the one that was cloned
    Number(Number&& other) noexcept : number_(std::exchange(other.number_, 0)) {}
    Number& operator=(const Number&) = delete;
    ~Number() { leave_all(); }

    void set(const CloneAccount& account) { number_ = account.number_; }
    explicit operator bool() const { return number_ != 0; }
    // The value gives up blocks that it shares.
    void leave(size_t bytes) const {
      if (number_ != 0) add(number_, bytes);
    }
    // The value ends.
    void leave_all() {
      if (number_ != 0) add(std::exchange(number_, 0), SIZE_MAX);
    }

   private:
    static void add(uint32_t number, size_t bytes);
    uint32_t number_ = 0;
  };

 private:
  size_t most_;
  std::atomic<size_t>& sum_;
  size_t bytes_ = 0;
  uint32_t number_;
};

}  // namespace holdfast::memory
