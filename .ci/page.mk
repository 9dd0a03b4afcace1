# The linters and the browser tests of the page in Sources/Page.

.PHONY: lint-page test-page

TEST_PACKAGES += chromium chromium-driver fonts-dejavu-core eslint

lint: lint-page
COMPONENT_TESTS += test-page

# NODE_PATH lets Debian's eslint find its modules with a Node.js from elsewhere too. Its default
# format needs a package that it only recommends.
lint-page: setup-test
	NODE_PATH=/usr/share/nodejs /usr/bin/eslint --no-eslintrc --config Tests/Page/eslint.json \
	    --format unix Sources/Page
	/usr/bin/tsc --project Tests/Page

test-page: setup-test build ## test the page in headless Chromium
	MARTLET_PROGRAM=$(PROGRAM) .venv/bin/pytest Tests/Page -q --tb=short
