#pragma once

#include "apps/lib/cli/console_options.h"
#include "apps/lib/cli/options.h"

#include <string>

namespace weir::cli {

struct ServeOptions {
  std::string listen;
  std::string config_file;
  std::string http;
  std::string schema_registry;
  bool allow_unauthenticated = false;
  log::ClusterOptions node;
  ConsoleSettings console;
};
int serve(const CommonOptions& common, const ServeOptions& options);

struct UserOptions {
  std::string file;
  std::string name;
};
int user_add(const CommonOptions& common, const UserOptions& options);
int user_delete(const CommonOptions& common, const UserOptions& options);
int user_list(const CommonOptions& common, const UserOptions& options);

}  // namespace weir::cli
