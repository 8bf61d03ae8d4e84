#pragma once

#include "log/client/kafka/client_config.h"
#include "log/client/kafka/handles.h"

namespace weir::log::kafka {

// Makes every CA certificate of the user's trust store a trust anchor, so that it need not contain
// a root CA. As in Java, the dates of an intermediate CA that is the anchor are not checked.
void trust_intermediate_cas(const ClientConfig& config, rd_kafka_conf_t* conf);

}  // namespace weir::log::kafka
