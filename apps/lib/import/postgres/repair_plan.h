#pragma once

#include "apps/lib/import/postgres/source_position.h"

#include <functional>

namespace weir::importing {

// Whether the table or partition with this oid still has its rows, although its file is new.
using KeepsRows = std::function<bool(std::uint32_t)>;

// Compares a table with its digest and with what the stream had, and plans the least reading after
// which its topic equals it (ADR 0055). Returns whether any begins or restarts.
//
// Requires: the table has a key, and the digest is not empty.
bool plan_repair(const PublishedTable& table, TablePosition& position, const KeepsRows& keeps_rows);

// Plans a copy of the whole table, and logs its cause unless one was about to begin.
void plan_new_copy(const PublishedTable& table, TablePosition& position, std::string_view cause);

// Whether events since the digest can have a hidden column under the name and in the place of one that
// is granted now. The stream tells columns only by these two.
bool may_confuse_columns(const TableDigest& before, const PublishedTable& table);

// The comparison of plan_repair() for a table without a key, which cannot be repaired: whether each of its rows
// is still an insert that the topic has or will get. `has_only_inserts` tells that of a table or partition
// that is new or has a new file.
bool keeps_inserts(const PublishedTable& table, const TablePosition& position,
                   const KeepsRows& keeps_rows, const KeepsRows& has_only_inserts);

}  // namespace weir::importing
