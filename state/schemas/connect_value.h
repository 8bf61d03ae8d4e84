#pragma once

#include "state/avro/json_tree.h"
#include "state/schemas/connect_type.h"

#include <weir/state/json_shape.h>

namespace weir::state {

struct ConnectConversion {
  bool is_avro = false;  // or else bytes are in Base64
  bool embeds_json = true;
  bool keeps_documents = false;  // the caller has the text of each kExactJsonText
};

// Rewrites a value into the forms of SchemaField::Type and then, if there is a `shape`, into what
// JsonSerde reads as that C++ type. Either pointer can be null. Errors: kCorrupt.
Status convert_connect_value(avro::detail::JsonTree& value, const ConnectType* type,
                             const weir::internal::JsonShape* shape, ConnectConversion how);

// The shape of a struct's member, or null.
const weir::internal::JsonShape* shape_of_member(const weir::internal::JsonShape& shape,
                                                 std::string_view name);

// Whether Debezium has put its placeholder for an unchanged TOAST value into a column.
bool is_unavailable_value(const avro::detail::JsonTree& column);

}  // namespace weir::state
