// What a node is to its group, as far as this sentinel can tell. Pure. observation/affiliation.h weighs the evidence.
#pragma once

#include <cstdint>

namespace holdfast::sentinel {

class Affiliation {
 public:
  enum class Kind : uint8_t {
    stranger,  // Its address has gone to a node of another group. It is only polled.
    unproven,  // Only another node has reported it. It is polled, but neither announced nor saved.
    follower,  // It also exchanges hellos and is moved to each new primary, but group-members does not admit it.
    member,    // It can be promoted.
  };

  Kind kind() const {
    return stranger_ ? Kind::stranger : unproven_ ? Kind::unproven : unlisted_ ? Kind::follower : Kind::member;
  }
  bool is_ours() const { return kind() >= Kind::follower; }
  bool is_member() const { return kind() == Kind::member; }
  // Returns whether it is a member, or would be one once it has proved itself.
  bool may_be_member() const { return !stranger_ && !unlisted_; }

  // The evidence, of which several pieces can apply.
  bool is_stranger() const { return stranger_; }
  bool is_unproven() const { return unproven_; }
  bool is_unlisted() const { return unlisted_; }
  bool was_seen_with_strangers() const { return seen_with_strangers_; }  // That leaves no doubt.

  void judge(bool is_stranger, bool is_linked = false) {
    stranger_ = is_stranger;
    seen_with_strangers_ = is_stranger && (seen_with_strangers_ || is_linked);
  }
  void judge_anew(bool is_stranger) {
    seen_with_strangers_ = false;
    judge(is_stranger);
  }
  void set_proven(bool is_proven) { unproven_ = !is_proven; }
  void set_listed(bool is_listed) { unlisted_ = !is_listed; }

 private:
  bool stranger_ = false, unproven_ = false, unlisted_ = false, seen_with_strangers_ = false;
};

}  // namespace holdfast::sentinel
