package org.openapitools.jackson.nullable;

/** Named by the generated client, which has no field that needs it. */
public class JsonNullableModule extends com.fasterxml.jackson.databind.module.SimpleModule {}
