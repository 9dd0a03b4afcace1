# openapi-generator-cli generate -i openapi.yaml -g python -c codegen/python.yaml -o out
# A value is sent as bytes: the client takes a string for the name of a file.
generatorName: python
# The templates refuse unknown fields in requests, and keep the digits of numbers.
templateDir: codegen/python
additionalProperties:
  packageName: martlet_client
  projectName: martlet-client
  # Responses may have unknown fields, so that the client works with later servers.
  disallowAdditionalPropertiesIfNotPresent: false
