#pragma once

#include "operators/instances/assignment_record.h"
#include "operators/instances/group_view.h"

#include <map>
#include <memory>
#include <string>

namespace weir::internal {

// The latest report of each member of the group, as one reader of the assignment topic knows them.
// A reader starts at the end of the topic, and the others repeat their reports for it. Pure.
class ReportBook {
 public:
  // Forgets everything. The reader continues at this offset.
  void restart(Offset from);
  void add(InstanceReport report);
  // The reader has passed all records below this offset.
  void advance(Offset to) { read_to_ = to; }
  // Forgets the members that have left. Requires: `view` was requested after the last add().
  void retain(const GroupView& view);

  Offset read_from() const { return read_from_; }
  Offset read_to() const { return read_to_; }
  // Null until the member has a report that is certain to be its latest.
  const InstanceReport* find(const std::string& member_id) const;
  // Whether a member has reported that `view` does not list: it has joined since, or has left.
  bool has_member_beyond(const GroupView& view) const;
  // Whether every known reader can find() a report with this `read_to`.
  bool reaches_all(Offset read_to) const;

 private:
  Offset read_from_ = kNoOffset;
  Offset read_to_ = kNoOffset;
  // By member id. The threads of an instance share one report.
  std::map<std::string, std::shared_ptr<const InstanceReport>> reports_;
};

}  // namespace weir::internal
