#include "apps/weir/mirror_growth.h"

#include "apps/weir/growth_driver.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {
namespace {

using internal::GrownTopic;
using internal::KeyHash;

// This mirror does not write meanwhile, and another one into the same topic notices within a second.
constexpr Duration kMirrorQuietTime = std::chrono::seconds(2);

class MirrorGrowth {
 public:
  MirrorGrowth(const GrownTopic& source, Backend& target_log, const std::string& target_name,
               MirrorPosition& position, const std::function<void(const std::string&)>& warn)
      : source_(source),
        log_(target_log),
        name_(target_name),
        position_(position),
        warn_(warn),
        known_(static_cast<std::int32_t>(position.partitions.size())) {}

  Status run() {
    WEIR_TRY_ASSIGN(target_, internal::describe_growth(log_, name_));
    if (target_.growth.is_in_progress()) {
      WEIR_TRY(grow_target(target_.growth.steps.back().to, hash_of(target_)));
    }
    note_source_growth();
    choose_hash();
    WEIR_TRY(follow_target());
    WEIR_TRY(follow_source());
    if (position_.key_partitions > 0 && position_.key_partitions < target_.partitions) {
      warn_(
          fmt::format("the topic has grown; to keep each key in order, only its first {} "
                      "partitions are written",
                      position_.key_partitions));
    }
    return {};
  }

 private:
  static KeyHash hash_of(const GrownTopic& topic) { return topic.hash.value_or(KeyHash::kMurmur2); }
  bool has_source_grown() const { return known_ > 0 && source_.partitions > known_; }
  // A remote log can report the new partitions a moment before their step.
  bool is_source_ordered() const {
    return !source_.growth.steps.empty() || (source_.hash && has_source_grown());
  }

  Status grow_target(std::int32_t partitions, KeyHash hash) {
    Status grown = grow_in_order(
        log_, {.topic = name_, .partitions = partitions, .hash = hash, .quiet = kMirrorQuietTime},
        {});
    WEIR_TRY_ASSIGN(target_, internal::describe_growth(log_, name_));
    return grown;
  }

  void note_source_growth() {
    if (!has_source_grown()) {
      return;
    }
    position_.grown_from = position_.grown_from > 0 ? position_.grown_from : known_;
    const bool is_multiple = source_.partitions % known_ == 0;
    if (position_.uses_modulo) {
      const std::int32_t families = position_.families > 0 ? position_.families : known_;
      position_.families = is_multiple ? families : 0;
    }
    if (!is_multiple && position_.key_partitions > 0) {
      warn_(fmt::format(
          "the source grew from {} to {} partitions, which is no multiple, so records that were "
          "not copied before may be out of order; use `weir topic grow` to add partitions",
          known_, source_.partitions));
    }
  }

  void choose_hash() {
    const bool must_grow_in_order = target_.hash && target_.partitions < source_.partitions;
    if (position_.key_partitions == 0 &&
        (is_source_ordered() || must_grow_in_order || !target_.growth.steps.empty())) {
      position_.key_partitions = known_ > 0 ? known_ : target_.partitions;
      position_.grows_with_source = true;
      position_.key_hash = source_.hash.value_or(hash_of(target_));
    } else if (known_ == 0 && position_.uses_modulo && is_source_ordered()) {
      position_.key_hash = hash_of(source_);
    }
  }

  // After its first growth, the target's readers expect each key in its current partition.
  Status follow_target() {
    if (target_.growth.steps.empty()) {
      return {};
    }
    if (!position_.key_delimiter.empty()) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("target topic {} has grown in order, so it places whole keys and "
                               "--key-delimiter cannot apply; delete it to start over, or choose "
                               "another --to-topic",
                               name_));
    }
    if (position_.uses_modulo && !position_.key_hash) {
      warn_("the topic has grown in order, so records are now placed by their keys");
    }
    position_.key_hash = hash_of(target_);
    position_.key_partitions = std::max(position_.key_partitions, target_.growth.steps.back().to);
    return {};
  }

  Status follow_source() {
    if (target_.partitions >= source_.partitions) {
      return {};
    }
    if (position_.key_partitions == 0) {
      return log_.admin().grow_topic(name_, source_.partitions, OrderedGrowth::kForce);
    }
    if (!position_.grows_with_source || position_.key_partitions != target_.partitions) {
      return {};
    }
    Status grown = grow_target(source_.partitions, position_.key_hash.value_or(hash_of(target_)));
    if (grown.ok()) {
      return follow_target();
    }
    if (is_retriable(grown.error().code()) || target_.growth.is_in_progress() ||
        target_.partitions != position_.key_partitions) {
      return grown;
    }
    warn_(fmt::format("the topic cannot grow with its source and keeps {} partitions: {}",
                      target_.partitions, grown.error().message()));
    return {};
  }

  const GrownTopic& source_;
  Backend& log_;
  const std::string& name_;
  MirrorPosition& position_;
  const std::function<void(const std::string&)>& warn_;
  const std::int32_t known_;  // the source's count when it was last copied; 0 for a new copy
  GrownTopic target_;
};

}  // namespace

Status adapt_to_growth(const GrownTopic& source, Backend& target_log,
                       const std::string& target_name, MirrorPosition& position,
                       const std::function<void(const std::string&)>& warn) {
  return MirrorGrowth(source, target_log, target_name, position, warn).run();
}

}  // namespace weir::cli
