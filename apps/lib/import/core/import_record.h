#pragma once

#include "apps/lib/import/core/fenced_writer.h"

#include <weir/runtime/internal/history.h>

#include <map>
#include <optional>
#include <string>

namespace weir::importing {

// What tells a topic from a later one with its name, and from a restored copy.
struct TopicOrigin {
  std::string id;                              // empty if the client cannot see it
  std::optional<internal::HistoryId> history;  // unknown if the ACLs hide the topic's settings
  std::int64_t records = 0;  // that the import has written; its end offsets cannot add up to less

  static Result<TopicOrigin> of(Admin& admin, const TopicDescription& topic);
  bool has_id_of(const TopicOrigin& other) const {
    return id.empty() || other.id.empty() || id == other.id;
  }
  bool continues(const TopicOrigin& earlier) const {
    return has_id_of(earlier) && (!history || !earlier.history || history == earlier.history);
  }
};

// The record of an import in NAME.imported. docs/internals/log.md describes the format.
struct ImportRecord {
  std::map<std::string, TopicOrigin> topics;  // with NAME.imported itself
  std::string position;                       // the source's

  static PositionPlace place_of(const std::string& name) { return {name + ".imported", name}; }
  // nullopt before the first commit. Errors: kCorrupt, kUnsupported; those of the log.
  static Result<std::optional<ImportRecord>> load(Backend& log, const std::string& name,
                                                  OpenTransactions open);
  std::string encode() const;
  // What turns this record into one with this position and these numbers of records.
  std::string encode_amendment(std::string_view later_position,
                               const std::map<std::string, std::int64_t>& records) const;
  // Whether the record is in a copy of the topic that it was written to.
  Result<bool> is_restored(Admin& admin, const std::string& name) const;
};

}  // namespace weir::importing
