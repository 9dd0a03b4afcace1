# openapi-generator-cli generate -i openapi.yaml -g java -c codegen/java.yaml -o out
generatorName: java
library: native
# The templates send and read every value unchanged.
templateDir: codegen/java
additionalProperties:
  invokerPackage: org.martlet.client
  apiPackage: org.martlet.client.api
  modelPackage: org.martlet.client.model
  artifactId: martlet-client
  # Programs depend on this version. By default it would change with each release.
  artifactVersion: 1.0.0
  groupId: org.martlet
  enumUnknownDefaultCase: true
  # Beside each method with positional parameters, one that takes them by name: rawScan has 19.
  useSingleRequestParameter: true
  # A list that is not set stays absent. An empty `select` would return rows without columns.
  containerDefaultToNull: true
  # value_json is a plain Object, and the client needs no further library.
  openApiNullable: false
