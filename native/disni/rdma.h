/*
 * libibverbs and librdmacm behind checked handles. Functions return 0 or more, or a negative errno. A wait has a timeout in
 * milliseconds (negative: none), and ends early if its channel is woken or destroyed. Only one thread at a time may read an
 * event channel; everything else is thread-safe.
 */
#ifndef RINGPULL_RDMA_H
#define RINGPULL_RDMA_H

#include <infiniband/verbs.h>
#include <rdma/rdma_cma.h>
#include <stddef.h>
#include <stdint.h>

#include "handles.h"

enum { PRIVATE_DATA_MAX = 255, WAIT_EVENT = 1, WAIT_COMPLETION = 2, WAIT_WOKEN = 4 };

/* A connection event, copied before it was acknowledged. */
struct cm_event {
  int64_t listener; /* 0: none */
  int64_t id;
  int32_t type; /* enum rdma_cm_event_type */
  int32_t status;
  int32_t responder_resources; /* RDMA READs that the other end asks us to serve at a time */
  int32_t initiator_depth;     /* that it will issue */
  int32_t length;              /* of the private data */
  uint8_t data[PRIVATE_DATA_MAX + 1];
};

enum { GID_UNKNOWN = -1, GID_INFINIBAND, GID_ROCE_V1, GID_ROCE_V2 };

struct port_state {
  int32_t state;      /* enum ibv_port_state */
  int32_t active_mtu; /* bytes */
  int32_t link_layer; /* IBV_LINK_LAYER_* */
  int32_t rate_mbit;
  int32_t reads_max;   /* RDMA READs in flight of one queue pair, either way */
  int32_t gid_index;   /* of the address that the id is bound to; -1: unknown */
  int32_t gid_type;    /* GID_* */
  int32_t iwarp;       /* 1: RDMA over TCP */
};

/* cm.c */
handle channel_create(void);
int channel_destroy(handle channel);
/* Returns WAIT_EVENT and WAIT_WOKEN; 0 on a timeout. */
int channel_event(handle channel, int millis, struct cm_event *event);
int channel_wake(handle channel);
handle id_create(handle channel, int space);
int id_destroy(handle id);
int id_bind(handle id, const struct sockaddr *address);
/* Sets the type of service, which RoCE sends as the traffic class. Must precede id_listen or id_resolve_route. */
int id_traffic_class(handle id, uint8_t value);
/*
 * Sets the time before a retransmission to 4.096 microseconds times 2^exponent. Must precede id_resolve_route or id_accept.
 * Returns -ENOSYS before Linux 5.1.
 */
int id_ack_timeout(handle id, uint8_t exponent);
int id_listen(handle id, int backlog);
int id_resolve_address(handle id, const struct sockaddr *source, const struct sockaddr *target, int millis);
int id_resolve_route(handle id, int millis);
int id_connect(handle id, int retries, int rnr_retries, const void *data, size_t length);
int id_accept(handle id, int retries, int rnr_retries, const void *data, size_t length);
int id_reject(handle id, const void *data, size_t length);
int id_disconnect(handle id);
/* Moves a request's connection to this id and its channel. The request's handle becomes invalid. */
int id_adopt(handle id, handle request);
int id_address(handle id, int remote, struct sockaddr_storage *address);
int id_port(handle id, struct port_state *state);
/* The NUMA node of the id's device; -ENOENT if it has none or the kernel does not report it. */
int id_numa_node(handle id);
/* Prefers a NUMA node for this memory while the node has space, and moves existing pages there. */
int memory_near(void *address, size_t bytes, int node);
handle id_context(handle id);

/* verbs.c */
int context_fd(handle context);
int context_vectors(handle context);
handle pd_allocate(handle context);
int pd_free(handle pd);
int pd_number(handle pd);
handle comp_channel_create(handle context);
int comp_channel_destroy(handle channel);
int comp_channel_wake(handle channel);
/* Returns 1 if it took a completion event, which must be acknowledged, and 0 if none arrived. */
int comp_channel_event(handle channel, int millis);
/* Returns which of the two channels is ready. Consumes wake-ups, but no events. */
int wait_both(handle comp_channel, handle event_channel, int millis);
handle cq_create(handle context, handle channel, int entries, int vector);
int cq_destroy(handle cq);
int cq_notify(handle cq, int solicited_only);
int cq_poll(handle cq, int count, struct ibv_wc *completions);
int cq_acknowledge(handle cq, int events);
handle qp_create(handle id, handle pd, handle send_cq, handle recv_cq, int type, int send_wr, int recv_wr, int inline_bytes);
int qp_destroy(handle id);
int64_t qp_number(handle qp);
int qp_known(handle qp);
int qp_post_send(handle qp, struct ibv_send_wr *list);
int qp_post_recv(handle qp, struct ibv_recv_wr *list);
handle mr_register(handle pd, void *address, size_t length, int access, uint32_t *lkey, uint32_t *rkey, uint32_t *number);
int mr_deregister(handle mr);

/* Convert a failed call to a negative errno: for calls that set errno, and for calls that return it. */
int failure(void);
int wake_fd(void);
int wake(handle h, enum kind kind);
/* Polls these descriptors, ignoring -1. Returns the ready ones as bits, or 0 on a timeout. */
int wait_fds(const int *fds, int count, int millis);
void drain(int fd);

#endif
