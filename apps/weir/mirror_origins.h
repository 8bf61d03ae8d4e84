#pragma once

#include "apps/lib/cli/topic_reader.h"
#include "apps/weir/mirror_position.h"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace weir::cli {

// Follows the positions of the mirrors that write to a source topic, to learn where its records
// come from. Threading: confined to its owner. Ownership: the log outlives it.
class MirrorOrigins {
 public:
  MirrorOrigins(Backend& log, TopicIdentity source) : log_(log), source_(std::move(source)) {}

  // Reads new positions. Those that are damaged or that the ACLs hide are ignored.
  Status update();
  // The source, then every topic that is mirrored into it, directly or through others.
  std::vector<TopicIdentity> all() const;
  // Errors: kInvalidArgument if records of `target`, which `description` describes in `target_log`,
  // are mirrored into the source.
  Status check_no_cycle(const TopicIdentity& target, Backend& target_log,
                        const TopicDescription& description) const;

 private:
  Status read_positions();
  void remember(const std::string& key, const std::string& text);

  Backend& log_;
  const TopicIdentity source_;
  std::unique_ptr<TopicReader> reader_;
  std::map<std::string, MirrorPosition> positions_;  // by key; each has at least one origin
};

}  // namespace weir::cli
