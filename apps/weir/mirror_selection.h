#pragma once

#include "apps/weir/commands.h"

#include <set>
#include <string>

namespace weir::cli {

bool is_topic_pattern(const std::string& text);

// Resolves the names and patterns of a `weir mirror` command, and warns once about each topic that a
// pattern skips. Threading: confined to its owner. Ownership: the options outlive it.
class MirrorSelection {
 public:
  MirrorSelection(const MirrorOptions& options, const CommonOptions& common)
      : options_(options), quiet_(common.quiet) {}

  // Errors: kUnknownTopic for a missing topic, or a pattern without matches unless following.
  Result<std::set<std::string>> select(Admin& admin);

 private:
  Result<std::set<std::string>> match(Admin& admin, const std::string& pattern);

  const MirrorOptions& options_;
  const bool quiet_;
  std::set<std::string> skipped_;
};

}  // namespace weir::cli
