#pragma once

#include "apps/lib/import/postgres/source_position.h"

#include <optional>
#include <string>

// The replication slot of an import, and whether it continues a position.

namespace weir::importing {

Lsn parse_lsn(std::string_view text);
std::string lsn_text(Lsn lsn);

struct ServerIdentity {
  static Result<ServerIdentity> of(Connection& replication);

  std::string system_id;
  std::int64_t timeline = 0;
  Lsn flushed = 0;
};

struct SlotState {
  // nullopt if this database has no such slot.
  static Result<std::optional<SlotState>> of(Connection& sql, const std::string& slot);

  std::int64_t reader = 0;  // the process id of its walsender; 0 if it is not active
  bool is_lost = false;
  Lsn confirmed = 0;
  std::uint64_t retained_bytes = 0;
};

// It has a random part, so that two logs never share a slot.
std::string new_slot_name(std::string_view import_name);

// Whether a new import may use the slot with this name, if there is one. Errors: kInvalidConfig.
Status check_chosen_slot(Connection& sql, const std::string& slot);

struct Continuation {
  std::int64_t timeline = 0;
  SlotState slot;
};
// Errors: kOffsetOutOfRange, which names --resync.
Result<Continuation> check_continuity(Connection& sql, Connection& replication,
                                      const SourcePosition& position);
Error discontinuity(const std::string& cause);

// Drops the slot, unless another log may need it. Errors: kNotFound.
Status release_slot(Connection& sql, const SourcePosition& position, bool is_restored);

// Whether synchronous_standby_names matches the import's connections.
Result<bool> is_named_as_standby(Connection& sql);

// Whether the server is one of the releases whose stream can lack the changes of a table from the
// time that it is published until the connection ends. Those of May 2025 have corrected that.
Result<bool> may_keep_stale_catalog(Connection& sql);

// The value of synchronized_standby_slots, if the sender with this process id is waiting for them.
Result<std::optional<std::string>> awaited_standbys(Connection& sql, std::int64_t sender);

// Describes the oldest transactions that are open, for a warning.
Result<std::string> oldest_transactions(Connection& sql);

}  // namespace weir::importing
