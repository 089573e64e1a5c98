# SPDX-License-Identifier: Apache-2.0
#
# Debian's static libzookeeper_mt, relinked for client/libzookeeper/ (docs/dev/libzookeeper.md).
ZOOKEEPER_A = $$($(CC) -print-file-name=libzookeeper_mt.a)
ZOOKEEPER_JUTE_O := libzkmt_la-zookeeper.jute.o

# The versions whose private symbols match client/libzookeeper/.
LIBZOOKEEPER_VERSIONS ?= $(addprefix 3.8.,0 1 2 3 4 5 6) $(addprefix 3.9.,0 1 2 3 4 5 6)

.PHONY: libzookeeper-version
libzookeeper-version:
	@header=$$($(CC) $(CPPFLAGS) $(EXTRA_CFLAGS) -E -dM -include zookeeper/zookeeper_version.h - </dev/null) $(or_missing); \
	version=$$(echo "$$header" | sed -n 's/^.define ZOO_VERSION "\(.*\)"/\1/p'); \
	case ' $(LIBZOOKEEPER_VERSIONS) ' in *" $${version:-none} "*) exit 0 ;; esac; \
	echo "cannot build with libzookeeper $${version:-older than 3.8}: zkfs uses private symbols of the library," \
		"which are known to match only in $(LIBZOOKEEPER_VERSIONS)." >&2; \
	[ -z "$$version" ] || echo "To build anyway: make LIBZOOKEEPER_VERSIONS=$$version;" \
		"docs/dev/libzookeeper.md says what to check." >&2; \
	exit 1
$(call objs_of,$(wildcard client/libzookeeper/*.c client/zkc/*.c cli/*.c)): | libzookeeper-version

# The library without its threading module. Its socket calls go to client/libzookeeper/transport.c, and so do its calls
# of six serialize_ functions; the object that defines those functions keeps its names. Its calls of
# adaptor_send_queue go to cork.c; objcopy ignores a missing symbol, so nm checks for that one.
$(call libs_of,zookeeper): mk/libzookeeper.mk | libzookeeper-version
	@mkdir -p $(@D)
	@$(CROSS)nm -u $(ZOOKEEPER_A) | grep -qw adaptor_send_queue || \
		{ echo 'libzookeeper does not call adaptor_send_queue; see docs/dev/libzookeeper.md' >&2; exit 1; }
	@$(OBJCOPY) $(foreach f,send recv poll close getaddrinfo,--redefine-sym $(f)=transport_$(f)) \
		--redefine-sym adaptor_send_queue=cork_send_queue \
		--redefine-sym serialize_CreateRequest=transport_serialize_create \
		--redefine-sym serialize_SetDataRequest=transport_serialize_set \
		--redefine-sym serialize_GetDataRequest=transport_serialize_get \
		--redefine-sym serialize_GetChildren2Request=transport_serialize_children \
		--redefine-sym serialize_GetACLRequest=transport_serialize_get_acl \
		--redefine-sym serialize_SetWatches=transport_serialize_watches $(ZOOKEEPER_A) $@ $(or_missing)
	@$(AR) d $@ libzkmt_la-mt_adaptor.o
	@$(AR) p $(ZOOKEEPER_A) $(ZOOKEEPER_JUTE_O) >$(@D)/$(ZOOKEEPER_JUTE_O)
	@$(AR) r $@ $(@D)/$(ZOOKEEPER_JUTE_O) && rm $(@D)/$(ZOOKEEPER_JUTE_O)

# The threading module, for zkcli; zkfs has client/libzookeeper/adaptor.c instead. Both define the same symbols,
# so this one is an object file, which the linker prefers to any archive.
$(B)/obj/zookeeper_threads.o: mk/libzookeeper.mk | libzookeeper-version
	@mkdir -p $(@D)
	@$(AR) p $(ZOOKEEPER_A) libzkmt_la-mt_adaptor.o >$@.tmp $(or_missing)
	@$(OBJCOPY) --redefine-sym poll=transport_poll $@.tmp $@ && rm $@.tmp
