#pragma once

namespace weir::log::protocol {

// The client_software_name of Weir's client on a librdkafka that crashes when the id of a topic
// changes. A Weir server offers it no version of a request that has topic ids.
inline constexpr const char* kSoftwareWithoutTopicIds = "weir-without-topic-ids";

}  // namespace weir::log::protocol
