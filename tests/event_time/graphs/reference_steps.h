#pragma once

#include "tests/event_time/graphs/events.h"

// The operators of the reference. Each assumes that its input is certain.
namespace weir::test::graphs {

// reference_streams.cc
Output transform_records(const Step& step);
Output drop_duplicates(const Step& step);
Output call_keyed_function(const Step& step);
Output order_by_time(const Step& step);

// reference_joins.cc
Output join_streams(const Step& step);
Output join_as_of(const Step& step);
Output look_up_rows(const Step& step);
Output look_up_versions(const Step& step);
Output join_tables(const Step& step);
Output join_on_foreign_key(const Step& step);

// reference_windows.cc
Output aggregate_windows(const Step& step);

// reference_tables.cc
Output update_rows(const Step& step);
Output limit_keys(const Step& step);
Output derive_rows(const Step& step);
Output stream_changes(const Step& step, const Node& table);
Output suppress_updates(const Step& step);
Output regroup_rows(const Step& step);
Output rank_rows(const Step& step);

// The last row of each key that has one.
std::map<std::string, Event> final_rows(const Events& updates);

}  // namespace weir::test::graphs
