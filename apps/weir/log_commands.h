#pragma once

#include "apps/weir/commands.h"

#include <string>

namespace weir::cli {

// `weir log recover --accept-loss`.
int log_recover_accepting_loss(const CommonOptions& common, const std::string& directory);

// `weir log seal --erase-deleted`.
int log_seal_erasing(const CommonOptions& common, const std::string& directory);

struct TakeOverArguments {
  std::string directory;
  std::string remote_url;
  bool accept_loss = false;
};

// `weir log take-over`.
int log_take_over(const CommonOptions& common, const TakeOverArguments& arguments);

}  // namespace weir::cli
