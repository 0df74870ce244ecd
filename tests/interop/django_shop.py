"""A Django application with sessions in its cache and the rate limiters of `limits`: django_shop.py <Redis URL> <HTTP port>"""

import sys
import wsgiref.simple_server

import limits.storage
import limits.strategies
from django.conf import settings
from django.core.cache import cache
from django.core.wsgi import get_wsgi_application
from django.http import HttpRequest, JsonResponse
from django.urls import path

URL, PORT = sys.argv[1:]
STORAGE = limits.storage.storage_from_string(URL)


def log_in(request: HttpRequest, user: str) -> JsonResponse:
    request.session.cycle_key()
    request.session["user"] = user
    return JsonResponse(user, safe=False)


def log_out(request: HttpRequest) -> JsonResponse:
    request.session.flush()
    return JsonResponse(None, safe=False)


def hit(_: HttpRequest, strategy: str) -> JsonResponse:
    return JsonResponse(limits.strategies.STRATEGIES[strategy](STORAGE).hit(limits.parse("10/hour"), strategy), safe=False)


urlpatterns = [
    path("login/<user>", log_in),
    path("logout", log_out),
    path("user", lambda request: JsonResponse(request.session.get("user"), safe=False)),
    path("hit/<strategy>", hit),
    path("clear", lambda _: JsonResponse(cache.clear(), safe=False)),
]
settings.configure(
    SECRET_KEY="shop", ALLOWED_HOSTS=["127.0.0.1"], ROOT_URLCONF=__name__, DEBUG_PROPAGATE_EXCEPTIONS=True,
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"], SESSION_ENGINE="django.contrib.sessions.backends.cache",
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": URL}},
)
wsgiref.simple_server.make_server("127.0.0.1", int(PORT), get_wsgi_application()).serve_forever()
